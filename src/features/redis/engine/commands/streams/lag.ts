/**
 * How far a consumer group has read, counted in entries. The count can be unknown after XDEL or
 * XGROUP SETID. These functions know it in exactly the cases in which Redis 7.2 does.
 */

import type { Group } from '../../../../../core/store/kv/redis/stream/edit.ts';
import { MIN_ID, type StreamId } from '../../../../../core/store/kv/redis/stream/id.ts';
import { incremented, type Stream } from '../../../../../core/store/kv/redis/stream/stream.ts';

/** Returns a group's `readCount` after it has read the next entries, which have these ids. */
export function readCountAfter(
  stream: Stream,
  group: Group,
  ids: readonly StreamId[],
): number | undefined {
  let { lastId, readCount } = group;
  const firstId = stream.idAt(0);
  for (const [at, id] of ids.entries()) {
    // If one entry can be counted, so can all later ones.
    if (readCount !== undefined && lastId >= firstId && !hasGapFrom(stream, lastId))
      return incremented(readCount, ids.length - at);
    readCount = addedUpTo(stream, id);
    lastId = id;
  }
  return readCount;
}

/** Returns the number of entries that the group has yet to read. */
export function lagOf(stream: Stream, { lastId, readCount }: Group): number | undefined {
  if (stream.size === 0) return 0;
  const firstId = stream.idAt(0);
  if (lastId < firstId && stream.maxDeletedId < firstId) return stream.size;
  const isCounted = readCount !== undefined && !hasGapFrom(stream, lastId);
  const read = isCounted ? readCount : addedUpTo(stream, lastId);
  return read === undefined ? undefined : stream.addedCount - read;
}

/** Whether XDEL has left a gap after the first entry, at or after `id`. */
function hasGapFrom(stream: Stream, id: StreamId): boolean {
  const { size, maxDeletedId } = stream;
  if (size === 0 || maxDeletedId === MIN_ID) return false;
  return maxDeletedId >= id && maxDeletedId >= stream.idAt(0);
}

/** Counts the entries that were added up to `id`. That is possible only at the stream's ends. */
function addedUpTo(stream: Stream, id: StreamId): number | undefined {
  const { size, addedCount, lastId } = stream;
  if (addedCount === 0) return 0;
  if (id > lastId) return undefined;
  if (id === lastId || size === 0) return addedCount;
  const firstId = stream.idAt(0);
  if (id > firstId || hasGapFrom(stream, MIN_ID)) return undefined;
  return addedCount - size + Number(id === firstId);
}
