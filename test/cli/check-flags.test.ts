/** No word becomes an argument or a flag's value by accident. */

import { expect, it } from 'vitest';
import { prepareArguments } from '../../src/cli/base/arguments.ts';
import { checkFlags } from '../../src/cli/base/check-flags.ts';

const flags = {
  json: { type: 'boolean' },
  null: { type: 'boolean', char: 'z' },
  wait: { type: 'boolean', allowNo: true },
  lines: { type: 'option', char: 'n' },
  dir: { type: 'option' },
};
const check =
  (line: string, multiple = true) =>
  () =>
    checkFlags(line.split(' '), { flags, args: { keys: { multiple } } });

it.each([
  'a --json=true',
  '--json= a',
  '--no-wait=1',
  '-z=true',
  '-z1',
  '-z-',
  '-zz1',
  'a --json false',
  '--dir d a -z true',
])('a switch with a value is rejected: %s', (line) =>
  expect(check(line)).toThrow(/takes no value/),
);

it('an option does not take the next flag as its value', () => {
  expect(check('--lines --dir=d')).toThrow(/--lines needs a value/);
});

it.each([
  'a --json b',
  '--json true',
  '--dir d --json true',
  '-- --json=true',
  '-zn5',
  '-zn 5',
  '--lines=--dir=d',
  '--lines --other=1',
  'a=b -5',
])('an unambiguous line is accepted: %s', (line) => expect(check(line)).not.toThrow());

it('true may follow a switch if the number of arguments is fixed', () => {
  expect(check('key --json true', false)).not.toThrow();
});

it('an empty word before the command does not turn its name into an argument', () => {
  expect(() => prepareArguments(['', 'del', 'a'])).toThrow(/is empty/);
});
