/**
 * What collections count under the quota. The reply to `setQuota` contains the sum, so these figures
 * belong to the format (O3). Small elements take much less memory than they count.
 */

import { MAX_FLAT_MEMBERS, MAX_FLAT_SIZE } from './name-index.ts';

type PackedType = 'hash' | 'list' | 'set' | 'zset';

const COLLECTION_BYTES = 112;
const LIST_BYTES = 320;
export const ELEMENT_BYTES = 32;
const SCORE_BYTES = 8;
/** The further cost of an element of a hash, set or sorted set that is not flat. */
const INDEXED_BYTES = 56;
/** The expiry of a field under the quota, and in a leaf, without its name and its Unix time. */
export const FIELD_EXPIRY_BYTES = 64;
export const STORED_EXPIRY_BYTES = 10;
export const STREAM_BYTES = 448;
/** The four trees of a stream that has consumer groups. */
export const GROUPS_BYTES = 1024;
/** A group or a consumer, without the bytes of its names. */
export const GROUP_RECORD_BYTES = 128;
/** A pending entry, with its id and its slots in two trees. */
export const PENDING_BYTES = 128;

/** `contentBytes` are the bytes of the collection's elements. */
export function sizeBytesOf(type: PackedType, size: number, contentBytes: number): number {
  const bytes = size * ELEMENT_BYTES + contentBytes;
  switch (type) {
    case 'hash': {
      const fieldBytes = size > MAX_FLAT_SIZE ? ELEMENT_BYTES + INDEXED_BYTES : ELEMENT_BYTES / 2;
      return COLLECTION_BYTES + size * fieldBytes + bytes;
    }
    case 'list':
      return LIST_BYTES + bytes;
    case 'set':
      return COLLECTION_BYTES + (size > MAX_FLAT_MEMBERS ? size * INDEXED_BYTES : 0) + bytes;
    case 'zset': {
      const scoreBytes = size > MAX_FLAT_SIZE ? INDEXED_BYTES + 3 * SCORE_BYTES : SCORE_BYTES;
      return 2 * COLLECTION_BYTES + size * scoreBytes + bytes;
    }
  }
}

/** The estimated size of a collection in a snapshot. */
export function storedBytesOf(type: PackedType, size: number, contentBytes: number): number {
  const editBytes = type === 'hash' ? 3 : type === 'list' ? 4 : 2;
  return size * (type === 'zset' ? editBytes + SCORE_BYTES : editBytes) + contentBytes;
}
