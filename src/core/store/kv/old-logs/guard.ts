/**
 * guard tests a key, and makes its transaction skip the next statements if the key fails the test.
 * Unlike a check, it sees the effects of earlier statements and leaves the rest of the transaction
 * running, so that unrelated conditional writes can share one log entry. Valid only in a
 * transaction. Only the Redis gateway of release 0.2.0 wrote it.
 */

import type { ByteReader } from '../../../base/codec/byte-reader.ts';
import { oneOf, type Field } from '../../../base/codec/fields.ts';
import { MAX_TRANSACTION_KEYS, MAX_TTL_MS, NETWORK_LEVEL } from '../model/format-constants.ts';
import { checkKey, checkValue, refuse, type Violation } from '../model/validate.ts';
import { readKey, readValue, writeKey, writeValue } from '../model/value-codec.ts';
import type { Value } from '../model/value.ts';
import type { Declaration } from '../model/declaration.ts';

/** A missing key fails every test. */
export type GuardTest =
  | { readonly kind: 'present' }
  /** The key's value has the same bytes, whatever its kind. */
  | { readonly kind: 'sameBytes'; readonly value: Value }
  /** The key has a TTL, of which at most `ms` are left. */
  | { readonly kind: 'expiresWithin'; readonly ms: number };

export interface Guard {
  readonly kind: 'guard';
  readonly key: string;
  readonly test: GuardTest;
  readonly isNegated: boolean;
  /** How many statements are skipped if the guard is not met. With 0 it only reports on the key. */
  readonly skips: number;
}

const testKind = oneOf({ present: 1, sameBytes: 2, expiresWithin: 3 }, 'guard test');

export const skipsField: Field<number> = {
  write: (writer, skips) => writer.uint(skips),
  read: (reader) => reader.uintUpTo(MAX_TRANSACTION_KEYS, 'skip count'),
};

export const guard: Declaration<Guard> = {
  encodings: [
    {
      code: 43,
      level: NETWORK_LEVEL,
      write: (writer, statement) => {
        const { key, test, isNegated, skips } = statement;
        refuse(checkGuard(statement));
        writeKey(writer, key);
        testKind.write(writer, test.kind);
        if (test.kind === 'sameBytes') writeValue(writer, test.value);
        else if (test.kind === 'expiresWithin') writer.uint(test.ms);
        writer.bool(isNegated);
        skipsField.write(writer, skips);
      },
      read: (reader) => ({
        kind: 'guard',
        key: readKey(reader),
        test: readTest(reader),
        isNegated: reader.bool(),
        skips: skipsField.read(reader),
      }),
    },
  ],
  role: 'writer',
  keysOf: ({ key }) => [key],
  check: (statement) => checkKey(statement.key) ?? checkGuard(statement),
  mayGrow: () => false,
  ttlCount: () => 0,
};

export function checkSkips(skips: number): Violation | undefined {
  return checkRange(skips, MAX_TRANSACTION_KEYS, 'the number of statements to skip');
}

export function checkDuration(ms: number): Violation | undefined {
  return checkRange(ms, MAX_TTL_MS, 'a duration in milliseconds');
}

function checkGuard({ test, skips }: Guard): Violation | undefined {
  if (test.kind === 'present') return checkSkips(skips);
  return (
    checkSkips(skips) ??
    (test.kind === 'sameBytes' ? checkValue(test.value) : checkDuration(test.ms))
  );
}

function checkRange(number: number, max: number, what: string): Violation | undefined {
  if (Number.isInteger(number) && number >= 0 && number <= max) return undefined;
  return {
    code: 'OMNIKV_USAGE',
    message: `${what} is a whole number from 0 to ${max}, not ${number}`,
  };
}

function readTest(reader: ByteReader): GuardTest {
  const kind = testKind.read(reader);
  if (kind === 'present') return { kind };
  if (kind === 'sameBytes') return { kind, value: readValue(reader) };
  return { kind, ms: reader.uintUpTo(MAX_TTL_MS, 'duration') };
}
