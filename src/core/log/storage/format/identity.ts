/**
 * The IDENTITY file records the cluster and node that own the directory, which never change, and
 * the format that a program must support to read it.
 *
 * Every segment header repeats the identity, so that swapped or mixed files are rejected (D2). The
 * identity is never guessed: a directory without this file is not opened (D3).
 */

import { bytesOfHex, hexOf } from '../../../base/bytes.ts';
import { OmnikvError } from '../../../base/errors.ts';
import { MAX_PID } from '../../../base/limits.ts';
import { crc32 } from '../../../base/codec/checksum.ts';
import { isZero, readU16, readU32, writeU16, writeU32 } from './little-endian.ts';
import type { StorageIdentity } from './persistent-storage-config.ts';
import { corruptData, identityMismatch, unsupportedFormat } from './storage-errors.ts';

export interface DirectoryIdentity extends StorageIdentity {
  /** A random id of 32 hexadecimal digits, chosen when the directory was created. */
  readonly dirId: string;
}

export const IDENTITY_BYTES = 128;
export const FORMAT_VERSION = 1;
/**
 * Says that the log may refer to a snapshot and lack the entries before it. Versions without
 * snapshot support reject this flag. Data that they wrote does not have it.
 */
const SNAPSHOT_FLAG = 1;
const MAGIC = Uint8Array.from('OMNIKVID', (letter) => letter.charCodeAt(0));

/**
 * Returns 32 lowercase hexadecimal digits, without a UUID's dashes. Throws OMNIKV_INVALID_CONFIG.
 */
export function normalizeClusterId(text: string): string {
  const digits = text.replaceAll('-', '').toLowerCase();
  if (/^[0-9a-f]{32}$/.test(digits)) return digits;
  throw new OmnikvError(
    'OMNIKV_INVALID_CONFIG',
    `the cluster id "${text}" is not 32 hexadecimal digits`,
    { suggestions: ["Pass 16 random bytes in hex: randomBytes(16).toString('hex')."] },
  );
}

export function checkPid(pid: number): void {
  if (Number.isInteger(pid) && pid >= 1 && pid <= MAX_PID) return;
  throw new OmnikvError('OMNIKV_INVALID_CONFIG', `pid ${pid} is not from 1 to ${MAX_PID}`, {
    suggestions: ['Pass the pid of the OmniPaxosConfig that uses this storage.'],
  });
}

/** Folds the dirId to 64 bits. The id is random, so XOR of its halves is enough. */
export function dirIdHash(identity: DirectoryIdentity): Uint8Array {
  const dirId = bytesOfHex(identity.dirId);
  return dirId.slice(0, 8).map((byte, i) => byte ^ dirId[8 + i]!);
}

/**
 * The checksum seed of every record header, so that no record of another directory parses here
 * (D8).
 */
export function recordSeed(identity: DirectoryIdentity): number {
  return crc32(dirIdHash(identity));
}

/*
 * Encoding of the IDENTITY file. Each field is its byte offset, its name and its type or size in
 * bytes, and `|` separates fields:
 *
 *  0 magic 8 | 8 version u16 | 10 size u16 | 12 flags u32 | 16 clusterId 16 | 32 nodeId u32
 * 36 zero u32 | 40 dirId 16 | 56 zero 68 | 124 crc u32 (of the 124 bytes before it)
 */
export function encodeIdentity(identity: DirectoryIdentity): Uint8Array {
  const bytes = new Uint8Array(IDENTITY_BYTES);
  bytes.set(MAGIC, 0);
  writeU16(bytes, 8, FORMAT_VERSION);
  writeU16(bytes, 10, IDENTITY_BYTES);
  writeU32(bytes, 12, SNAPSHOT_FLAG);
  bytes.set(bytesOfHex(identity.clusterId), 16);
  writeU32(bytes, 32, identity.pid);
  bytes.set(bytesOfHex(identity.dirId), 40);
  writeU32(bytes, 124, crc32(bytes.subarray(0, 124)));
  return bytes;
}

/** Throws OMNIKV_CORRUPT_DATA or OMNIKV_UNSUPPORTED_FORMAT. */
export function decodeIdentity(bytes: Uint8Array, file: string): DirectoryIdentity {
  if (bytes.length !== IDENTITY_BYTES) {
    throw corruptData(file, 0, `${bytes.length} bytes instead of ${IDENTITY_BYTES}`);
  }
  if (readU32(bytes, 124) !== crc32(bytes.subarray(0, 124))) {
    throw corruptData(file, 124, 'the checksum does not match');
  }
  if (MAGIC.some((byte, i) => bytes[i] !== byte)) throw corruptData(file, 0, 'not an IDENTITY');
  const version = readU16(bytes, 8);
  const flags = readU32(bytes, 12);
  const isKnown = version === FORMAT_VERSION && (flags & ~SNAPSHOT_FLAG) === 0;
  if (!isKnown || readU16(bytes, 10) !== IDENTITY_BYTES) {
    throw unsupportedFormat(file, `format version ${version}, flags ${flags}`);
  }
  if (!isZero(bytes, 36, 40) || !isZero(bytes, 56, 124)) {
    throw corruptData(file, 36, 'reserved bytes are not zero');
  }
  return {
    clusterId: hexOf(bytes.subarray(16, 32)),
    pid: readU32(bytes, 32),
    dirId: hexOf(bytes.subarray(40, 56)),
  };
}

/** Throws OMNIKV_IDENTITY_MISMATCH if the data belongs to another cluster or node (D2). */
export function checkIdentity(
  found: DirectoryIdentity,
  expected: StorageIdentity,
  file: string,
): void {
  const clusterId = normalizeClusterId(expected.clusterId);
  if (found.clusterId !== clusterId) {
    throw identityMismatch(
      file,
      `the data belongs to cluster ${found.clusterId}, this is cluster ${clusterId}`,
    );
  }
  if (found.pid !== expected.pid) {
    throw identityMismatch(
      file,
      `the data belongs to node ${found.pid}, this is node ${expected.pid}`,
    );
  }
}
