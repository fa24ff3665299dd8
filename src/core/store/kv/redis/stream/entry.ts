/**
 * A stream entry, packed into one string to save memory: its id, followed by each field and value
 * with its length in LEB128. The log and snapshots store the same bytes.
 *
 * An entry begins with its id, so `entry < id` holds exactly if the entry's id is below `id`.
 */

import type { ByteString } from '../../../../base/codec/byte-string.ts';
import { LeafFormat, startOfString } from '../collections/leaf.ts';
import { ID_BYTES, type StreamId } from './id.ts';

export type StreamEntry = ByteString;

/** The name of an item is the whole entry, so the items are sorted by their ids. */
export const ENTRIES = new LeafFormat({});

/** Checks bytes from outside, which must be a small leaf of entries with ascending ids (G54). */
export function isLeafOfEntries(leaf: ByteString): boolean {
  if (ENTRIES.measure(leaf) === undefined) return false;
  for (let at = 0, lastIdAt = -1; at < leaf.length;) {
    const idAt = startOfString(leaf, at);
    at = ENTRIES.next(leaf, at);
    let order = lastIdAt < 0 ? 1 : 0;
    for (let byte = 0; order === 0 && byte < ID_BYTES; byte++)
      order = leaf.charCodeAt(idAt + byte) - leaf.charCodeAt(lastIdAt + byte);
    if (at - idAt < ID_BYTES || order <= 0) return false;
    lastIdAt = idAt;
  }
  return true;
}

/** Fields and values alternate in `items`. */
export function packEntry(id: StreamId, items: readonly ByteString[]): StreamEntry {
  let entry = id;
  for (const item of items) {
    let rest = item.length;
    for (; rest >= 0x80; rest >>>= 7) entry += String.fromCharCode((rest & 0x7f) | 0x80);
    entry += String.fromCharCode(rest) + item;
  }
  return entry;
}

export function idOfEntry(entry: StreamEntry): StreamId {
  return entry.slice(0, ID_BYTES);
}

/** Returns the fields and values, which alternate. */
export function itemsOfEntry(entry: StreamEntry): ByteString[] {
  const items: ByteString[] = [];
  for (let at = ID_BYTES; at < entry.length;) {
    let length = 0;
    for (let scale = 1, byte = 0x80; byte >= 0x80; scale *= 128) {
      byte = entry.charCodeAt(at++);
      length += (byte & 0x7f) * scale;
    }
    items.push(entry.slice(at, at + length));
    at += length;
  }
  return items;
}
