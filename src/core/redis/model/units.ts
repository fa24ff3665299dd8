/** Builds the units that the gateway sends to the leader, and measures what it holds of them. */

import { Buffer } from 'node:buffer';

import type { ByteString } from '../../codec/byte-string.js';
import type { Unit, Watch } from '../../keyspace/batch/batch.js';
import type { Arguments } from '../../keyspace/model/command.js';
import { MAX_REDIS_ENTRY_BYTES } from '../../kv/model/format-constants.js';
import type { Caller } from './connection.js';

/** The caller of the commands that the gateway sends for itself. */
export const GATEWAY: Caller = { protocol: 2, db: 0, user: 0 };

/** The largest unit that fits a batch. */
export const MAX_UNIT_BYTES = MAX_REDIS_ENTRY_BYTES - 1024;

const NO_WATCHES: readonly Watch[] = [];
/** What an argument occupies in memory, besides its bytes. */
const ARGUMENT_OVERHEAD_BYTES = 48;

export function commandUnit(args: Arguments, { protocol, db, user }: Caller): Unit {
  const commands = [args];
  const watches = NO_WATCHES;
  return { commands, isTransaction: false, isRetry: false, protocol, db, user, watches };
}

export function transactionUnit(
  commands: readonly Arguments[],
  { protocol, db, user }: Caller,
  watches = NO_WATCHES,
): Unit {
  return { commands, isTransaction: true, isRetry: false, protocol, db, user, watches };
}

export function memoryOf(args: Arguments): number {
  let sizeBytes = 0;
  for (const bytes of args) sizeBytes += bytes.length + ARGUMENT_OVERHEAD_BYTES;
  return sizeBytes;
}

/** Copies bytes that are kept for long, because a slice keeps the whole input chunk alive. */
export function copyOf(bytes: ByteString): ByteString {
  return Buffer.from(bytes, 'latin1').toString('latin1');
}
