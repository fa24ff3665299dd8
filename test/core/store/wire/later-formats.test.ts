/** A decoder tells intact input of a later version from damage, so that users get the right remedy. */

import { crc32 } from 'node:zlib';

import { expect, it } from 'vitest';

import {
  CHUNK_HEADER_BYTES,
  decodeChunk,
  SnapshotEncoder,
} from '../../../../src/core/store/wire/snapshot-codec.ts';

const KIND_AT = 4;
const LAYOUT_AT = 20;
const HEADER_CRC_AT = CHUNK_HEADER_BYTES - 4;

/** Changes one byte of a chunk, and keeps the checksum of its header valid. */
function errorWith(offset: number) {
  const chunk = Buffer.from(new SnapshotEncoder(1).end());
  chunk[offset] = 99;
  chunk.writeUInt32LE(crc32(chunk.subarray(0, HEADER_CRC_AT)), HEADER_CRC_AT);
  const decoded = decodeChunk(chunk);
  if (decoded.ok) throw new Error('the chunk was accepted');
  return decoded.error;
}

it('a snapshot chunk of an unknown kind or layout is unsupported', () => {
  expect(errorWith(KIND_AT).isUnsupported).toBe(true);
  expect(errorWith(LAYOUT_AT).isUnsupported).toBe(true);
});

it('a snapshot chunk with a changed body is damaged', () => {
  expect(errorWith(CHUNK_HEADER_BYTES)).toEqual({
    code: 'OMNIKV_PROTOCOL',
    reason: 'chunk 0 is damaged',
  });
});
