/** Builds the units that the gateway sends to the leader, and measures what it holds of them. */

import { Buffer } from 'node:buffer';

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Unit, Watch } from '../../engine/batch/batch.ts';
import type { Arguments } from '../../engine/model/command.ts';
import type { Caller } from './connection.ts';
import { ARGUMENT_OVERHEAD_BYTES } from './memory-limits.ts';

/** The caller of the commands that the gateway sends for itself. */
export const GATEWAY: Caller = { protocol: 2, db: 0, user: 0 };

/** The largest encoded unit: its arguments with their lengths, and the bodies of its scripts. */
export const MAX_UNIT_BYTES = 384 * 1024 * 1024;

const NO_WATCHES: readonly Watch[] = [];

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
