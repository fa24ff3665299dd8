/**
 * increment and decrement change a number within the u64 range. A missing key counts as 0. The key
 * keeps its expiry, so that a rate-limit counter does not become permanent by counting (V6).
 */

import { BASE_LEVEL, COORDINATION_LEVEL } from '../model/format-constants.ts';
import { checkKey, checkU64, refuse } from '../model/validate.ts';
import { readKey, writeKey } from '../model/value-codec.ts';
import type { Declaration } from '../model/declaration.ts';

interface Counter<Kind> {
  readonly kind: Kind;
  readonly key: string;
  readonly by: bigint;
}

export type Increment = Counter<'increment'>;
export type Decrement = Counter<'decrement'>;

export type IncrementReply = 'number' | 'notANumber' | 'overflow' | 'quotaExceeded';
export type DecrementReply = 'number' | 'notANumber' | 'underflow' | 'quotaExceeded';

export const increment = counter('increment', 3, BASE_LEVEL);
export const decrement = counter('decrement', 15, COORDINATION_LEVEL);

function counter<Kind extends string>(
  kind: Kind,
  code: number,
  level: number,
): Declaration<Counter<Kind>> {
  return {
    encodings: [
      {
        code,
        level,
        write: (writer, { key, by }) => {
          writeKey(writer, key);
          refuse(checkU64(by));
          writer.u64(by);
        },
        read: (reader) => ({ kind, key: readKey(reader), by: reader.u64() }),
      },
    ],
    role: 'writer',
    keysOf: ({ key }) => [key],
    check: ({ key, by }) => checkKey(key) ?? checkU64(by),
    // A decrement creates a missing key only if it subtracts 0.
    mayGrow: ({ by }) => kind === 'increment' || by === 0n,
    ttlCount: () => 0,
  };
}
