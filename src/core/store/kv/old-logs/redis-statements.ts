/**
 * The writes that the Redis gateway of release 0.2.0 sent beyond omnikv's own. They are valid only
 * in a transaction. A read and a conditional write could do the same, but would starve on a busy key.
 */

import { MAX_TTL_MS, NETWORK_LEVEL } from '../model/format-constants.ts';
import { isI64 } from '../model/signed.ts';
import { checkKey, refuse, type Violation } from '../model/validate.ts';
import { readKey, writeKey } from '../model/value-codec.ts';
import type { Declaration } from '../model/declaration.ts';
import { checkDuration, checkSkips, skipsField } from './guard.ts';

/**
 * Adds to a signed 64-bit integer, which a value of any kind may spell. A missing key counts as 0,
 * and the key keeps its expiry.
 */
export interface Add {
  readonly kind: 'add';
  readonly key: string;
  readonly by: bigint;
  /** How many of the next statements are skipped if the addition fails. */
  readonly skips: number;
}

/** Gives `key` the value and the remaining TTL of `from`. Fails if `from` does not exist. */
export interface Copy {
  readonly kind: 'copy';
  readonly from: string;
  readonly key: string;
}

/** Lengthens a key's TTL, up to the largest one. A permanent key stays permanent. */
export interface Prolong {
  readonly kind: 'prolong';
  readonly key: string;
  readonly byMs: number;
}

export const add: Declaration<Add> = {
  encodings: [
    {
      code: 44,
      level: NETWORK_LEVEL,
      write: (writer, statement) => {
        refuse(checkAdd(statement));
        writeKey(writer, statement.key);
        writer.u64(BigInt.asUintN(64, statement.by));
        skipsField.write(writer, statement.skips);
      },
      read: (reader) => ({
        kind: 'add',
        key: readKey(reader),
        by: BigInt.asIntN(64, reader.u64()),
        skips: skipsField.read(reader),
      }),
    },
  ],
  role: 'writer',
  keysOf: ({ key }) => [key],
  check: (statement) => checkKey(statement.key) ?? checkAdd(statement),
  mayGrow: () => true,
  ttlCount: () => 0,
};

export const copy: Declaration<Copy> = {
  encodings: [
    {
      code: 45,
      level: NETWORK_LEVEL,
      write: (writer, { from, key }) => {
        writeKey(writer, from);
        writeKey(writer, key);
      },
      read: (reader) => ({ kind: 'copy', from: readKey(reader), key: readKey(reader) }),
    },
  ],
  role: 'writer',
  keysOf: ({ from, key }) => [from, key],
  check: ({ from, key }) => checkKey(from) ?? checkKey(key),
  mayGrow: () => true,
  ttlCount: () => 1,
};

export const prolong: Declaration<Prolong> = {
  encodings: [
    {
      code: 46,
      level: NETWORK_LEVEL,
      write: (writer, { key, byMs }) => {
        refuse(checkDuration(byMs));
        writeKey(writer, key);
        writer.uint(byMs);
      },
      read: (reader) => ({
        kind: 'prolong',
        key: readKey(reader),
        byMs: reader.uintUpTo(MAX_TTL_MS, 'duration'),
      }),
    },
  ],
  role: 'writer',
  keysOf: ({ key }) => [key],
  check: ({ key, byMs }) => checkKey(key) ?? checkDuration(byMs),
  mayGrow: () => false,
  ttlCount: () => 1,
};

function checkAdd({ by, skips }: Add): Violation | undefined {
  if (isI64(by)) return checkSkips(skips);
  return { code: 'OMNIKV_INVALID_VALUE', message: `${by} is not a signed 64-bit integer` };
}
