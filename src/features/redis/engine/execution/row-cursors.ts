/**
 * A SCAN cursor in the native table is a row, but an exchange of the whole table gives its keys other
 * rows. The high bits of a cursor therefore have the table's generation. A cursor of another generation
 * starts the rows again, so a scan may repeat keys, but misses none (G4).
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';

/** The leader counts the exchanges of the whole table in this setting. */
export const GENERATION_SETTING = 'table generation';

/** Released tools expect the cursors of rows below 2^30. */
const GENERATION_BIT = 26;
const GENERATION_COUNT = 16;

type Generation = ByteString | undefined;

export function nextGeneration(generation: Generation): ByteString {
  return String((Number(generation ?? 0) + 1) % GENERATION_COUNT);
}

/** `row` must be above 0. A table that needs the high bits for its rows still gets distinct cursors. */
export function cursorOfRow(row: number, generation: Generation): number {
  const mask = Number(generation ?? 0) << GENERATION_BIT;
  // The cursor 0 would end the scan.
  return (row === mask ? row - 1 : row) ^ mask;
}

export function rowOfCursor(cursor: number, generation: Generation, rowCount: number): number {
  if (cursor === 0 || generation === undefined) return cursor;
  const row = cursor ^ (Number(generation) << GENERATION_BIT);
  return row < rowCount ? row : 0;
}
