import { expect, it } from 'vitest';

import { prefixLimitOf } from '../../../../src/features/hosts/cli/prefix-flag.ts';
import type { Output } from '../../../../src/cli/terminal/output.ts';

function parse(given: string[] | undefined) {
  const warnings: string[] = [];
  const output = { warn: (text: string) => void warnings.push(text) } as Output;
  return { ...prefixLimitOf('invite', given, output), warnings };
}

it('keeps repeated --prefix values in order, and stores a single one without a list', () => {
  expect(parse(undefined)).toEqual({ prefix: '', warnings: [] });
  expect(parse(['a', 'a'])).toEqual({ prefix: 'a', warnings: [] });
  expect(parse(['b', 'a'])).toEqual({ prefix: 'b', prefixes: ['b', 'a'], warnings: [] });
});

it('drops a prefix that another covers, and says so', () => {
  expect(parse(['ab', 'a'])).toEqual({
    prefix: 'a',
    warnings: ['the prefix "ab" is dropped, because "a" covers it'],
  });
});

it.each(['celery*', '*'])('keeps %s as it is, and warns that it is not a pattern', (prefix) => {
  expect(parse([prefix])).toEqual({ prefix, warnings: [expect.stringContaining('not a pattern')] });
});

it('rejects an empty prefix among others, which would allow all keys', () => {
  expect(() => parse(['a', ''])).toThrow('--prefix is empty');
});
