/**
 * Encodes a configuration (the members and quorum sizes) for the records of the log.
 *
 * Each field is its byte offset, name and type, and `|` separates fields:
 *
 *  0 configurationId u64 | 8 sinceIdx u64 | 16 lastPid u32 | 20 readQuorumSize u32
 * 24 writeQuorumSize u32 | 28 member count u32 | 32 count × pid u32
 */

import type { Configuration } from '../../../base/membership.ts';
import { readU32, readU64, writeU32, writeU64 } from './little-endian.ts';

const FIXED_BYTES = 32;
const PID_BYTES = 4;

export function configurationBytes({ members }: Configuration): number {
  return FIXED_BYTES + members.length * PID_BYTES;
}

export function writeConfiguration(bytes: Uint8Array, at: number, value: Configuration): void {
  writeU64(bytes, at, value.configurationId);
  writeU64(bytes, at + 8, value.sinceIdx);
  writeU32(bytes, at + 16, value.lastPid);
  writeU32(bytes, at + 20, value.readQuorumSize);
  writeU32(bytes, at + 24, value.writeQuorumSize);
  writeU32(bytes, at + 28, value.members.length);
  value.members.forEach((pid, i) => {
    writeU32(bytes, at + FIXED_BYTES + i * PID_BYTES, pid);
  });
}

/** Returns undefined if the configuration is invalid or extends past `end`. */
export function readConfiguration(
  bytes: Uint8Array,
  at: number,
  end: number,
): Configuration | undefined {
  if (at + FIXED_BYTES > end) return undefined;
  const count = readU32(bytes, at + 28);
  if (count === 0 || at + FIXED_BYTES + count * PID_BYTES > end) return undefined;
  const configurationId = readU64(bytes, at);
  const sinceIdx = readU64(bytes, at + 8);
  if (!Number.isSafeInteger(configurationId) || !Number.isSafeInteger(sinceIdx)) return undefined;
  return {
    configurationId,
    members: Array.from({ length: count }, (_, i) =>
      readU32(bytes, at + FIXED_BYTES + i * PID_BYTES),
    ),
    readQuorumSize: readU32(bytes, at + 20),
    writeQuorumSize: readU32(bytes, at + 24),
    sinceIdx,
    lastPid: readU32(bytes, at + 16),
  };
}
