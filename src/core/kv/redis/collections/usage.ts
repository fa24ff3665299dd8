/**
 * What collections count under the quota, besides the bytes of their elements. The figures
 * approximate the memory in V8. The reply to `setQuota` contains their sum, so they belong to the
 * format (O3).
 */

export const COLLECTION_BYTES = 112;
/** A list always has a tree, whose first leaf has spare capacity. */
export const LIST_BYTES = 320;
/** A string's header and padding, and its slot in an array. */
export const ELEMENT_BYTES = 32;
/** A score in a flat array. */
export const SCORE_BYTES = 8;
/** The further cost of an element of a large hash, set or sorted set: an object in a tree. */
export const INDEXED_BYTES = 56;
/** A stream has a tree and two ids. */
export const STREAM_BYTES = 448;
/** The four trees of a stream that has consumer groups. */
export const GROUPS_BYTES = 1024;
/** A group or a consumer, without the bytes of its names. */
export const GROUP_RECORD_BYTES = 128;
/** A pending entry, with its id and its slots in two trees. */
export const PENDING_BYTES = 128;
