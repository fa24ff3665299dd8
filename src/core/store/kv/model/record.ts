/**
 * The store keeps each key in a fixed-size record, whose index is called its row. These are the
 * parts of a record that the snapshot format depends on. kv/table/rows.ts has the layout.
 */

export const RECORD_BYTES = 32;
export const KEY_LENGTH_AT = 16;
/** The key length of a free record. Offset 0 then holds the next free row; the rest is zero. */
export const FREE = 255;

/** Counts the records that have a key. */
export function countKeys(records: Uint8Array): number {
  let count = 0;
  for (let at = KEY_LENGTH_AT; at < records.length; at += RECORD_BYTES) {
    if (records[at] !== FREE) count += 1;
  }
  return count;
}
