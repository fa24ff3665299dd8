/**
 * The keys and values of a snapshot in key order, without holding its state in memory.
 */

import { RecordSorter, type KeyRecord } from '../formats/index.js';
import type { RowsPart } from '../kv/table/frozen-rows.js';
import { Rows } from '../kv/table/rows.js';
import type { FileHandle } from '../platform/ports/index.js';
import { nextTurn } from './ended.js';
import { readOpenSnapshot } from './read-snapshot.js';

/** Reads the whole snapshot, so damage is found before the first record. The caller closes the result. */
export async function sortRecords(
  file: Pick<FileHandle, 'read'>,
  name: string,
  signal?: AbortSignal,
): Promise<RecordSorter> {
  const sorter = new RecordSorter();
  try {
    for (const { part } of readOpenSnapshot(file, name)) {
      if (part.kind === 'rows') for (const record of recordsOf(part)) sorter.add(record);
      await nextTurn();
      signal?.throwIfAborted();
    }
    return sorter;
  } catch (error) {
    sorter.close();
    throw error;
  }
}

function* recordsOf(part: RowsPart): Generator<KeyRecord, void> {
  const rows = new Rows();
  const beside = part.beside.map((record) => ({ ...record, row: record.row - part.firstRow }));
  rows.load({ ...part, firstRow: 0, beside });
  for (let row = 0; row < rows.rowCount; row += 1) {
    const key = rows.keyOf(row);
    if (key !== undefined) yield { key, value: rows.get(row).value };
  }
}
