/**
 * What a value, a key and a text on the command line may be.
 */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { argument } from '../../../src/cli/syntax/fields.ts';
import { decodeText, numberArgument, typedValue } from '../../../src/cli/base/value-argument.ts';
import { OmnikvError } from '../../../src/core/base/errors.ts';
import { MAX_U64 } from '../../../src/core/client/index.ts';

function errorOf(work: () => unknown): OmnikvError {
  try {
    work();
  } catch (error) {
    if (error instanceof OmnikvError) return error;
    throw error;
  }
  throw new Error('nothing was thrown');
}

describe('a typed value', () => {
  it('is printed as it was typed, whatever it is', async () => {
    const digits = fc.bigInt({ min: 0n, max: MAX_U64 }).map(String);
    const numberLike = fc.stringMatching(/^[-+]?[0-9]{0,4}[.e_,x]?[0-9]{0,4}$/);
    await fc.assert(
      fc.property(fc.oneof(digits, numberLike, fc.string({ unit: 'grapheme' })), (typed) => {
        expect(String(typedValue(typed).value)).toBe(typed);
        expect(typedValue(typed, true)).toEqual({ kind: 'text', value: typed });
      }),
    );
  });

  it.each(['0', '5', '18446744073709551615'])('%j is a number', (typed) => {
    expect(typedValue(typed)).toEqual({ kind: 'u64', value: BigInt(typed) });
  });

  it.each([
    '',
    ' 5',
    '+5',
    '-1',
    '-0',
    '5.0',
    '1e3',
    '0x10',
    '007',
    '00',
    '1_000',
    '٥',
    '5\n',
    'alice',
  ])('%j is text', (typed) => {
    expect(typedValue(typed)).toEqual({ kind: 'text', value: typed });
  });

  it.each(['18446744073709551616', '1'.repeat(100_000)])('is never rounded: %#', (typed) => {
    const error = errorOf(() => typedValue(typed));
    expect(error.code).toBe('OMNIKV_INVALID_VALUE');
    expect(error.message.length).toBeLessThan(300);
    expect(error.suggestions.join()).toContain('--text');
  });
});

describe('an argument that must be a number', () => {
  it.each(['', ' 5', '-1', '5.0', '007', '18446744073709551616', 'x'.repeat(100_000)])(
    'is refused: %#',
    (text) => {
      const error = errorOf(() => numberArgument(text));
      expect(error).toMatchObject({ code: 'OMNIKV_INVALID_VALUE', exit: 64 });
      expect(error.message).toContain('0 to 18446744073709551615');
      expect(error.message.length).toBeLessThan(300);
    },
  );

  it('suggests the intended number for 007', () => {
    expect(errorOf(() => numberArgument('007')).suggestions).toEqual(['write 7']);
  });
});

describe('an argument of the command line', () => {
  it.each(['a', ' ', 'a b', `"quoted"`, '😀', '-1', '__proto__', 'k'.repeat(1024)])(
    'is taken as it is: %j',
    (text) => {
      expect(argument(text)).toMatchObject({ text, isQuoted: true });
    },
  );

  it('is rejected if the system did not pass it as valid text', () => {
    expect(errorOf(() => argument('a\uFFFD')).code).toBe('OMNIKV_USAGE');
  });
});

describe('a string', () => {
  it('is at most 1 MiB', () => {
    expect(typedValue('x'.repeat(1_048_576))).toMatchObject({ kind: 'text' });
    expect(errorOf(() => typedValue('x'.repeat(1_048_577))).code).toBe('OMNIKV_VALUE_TOO_LARGE');
  });

  it('that arrives as bytes must be UTF-8, and keeps its byte order mark', () => {
    expect(decodeText(Buffer.from('\uFEFFñ'))).toEqual({ kind: 'text', value: '\uFEFFñ' });
    const error = errorOf(() => decodeText(Uint8Array.of(0xff, 0xfe)));
    expect(error.code).toBe('OMNIKV_INVALID_VALUE');
  });
});
