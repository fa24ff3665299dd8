/**
 * A batch of Redis commands. A gateway sends it in a session like any other write, but it never
 * enters the log: the leader executes it, and appends an `effects` entry instead (G8).
 */

import { MAX_REDIS_ENTRY_BYTES, REDIS_LEVEL } from '../model/format-constants.ts';
import { NO_DATA } from '../model/rights.ts';
import { refuse, type Violation } from '../model/validate.ts';
import type { Declaration } from '../model/declaration.ts';

export interface RedisBatch {
  readonly kind: 'redis';
  /** See redis/engine/batch/batch.ts. The client reads this property again for every attempt. */
  readonly batch: Uint8Array;
}

export function checkBatch({ length }: Uint8Array): Violation | undefined {
  if (length <= MAX_REDIS_ENTRY_BYTES) return undefined;
  const message = `a batch of Redis commands has at most ${MAX_REDIS_ENTRY_BYTES} bytes, not ${length}`;
  return { code: 'OMNIKV_TRANSACTION_TOO_LARGE', message };
}

export const redis: Declaration<RedisBatch> = {
  encodings: [
    {
      code: 60,
      level: REDIS_LEVEL,
      write: (writer, { batch }) => {
        refuse(checkBatch(batch));
        writer.bytes(batch);
      },
      read: (reader) => ({ kind: 'redis', batch: reader.bytes(MAX_REDIS_ENTRY_BYTES, 'batch') }),
    },
  ],
  role: 'writer',
  keysOf: () => [],
  // Scripts compute their keys, so the leader checks each access while it executes the batch.
  reachOf: () => NO_DATA,
  check: ({ batch }) => checkBatch(batch),
  mayGrow: () => true,
  ttlCount: () => 0,
};
