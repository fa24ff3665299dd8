/**
 * Drops the free rows of database 0 from the state of a new cluster.
 *
 * A deleted key leaves a free row, which costs memory, snapshot space and time in every scan. Row
 * numbers are replicated state, on which later entries and cursors depend, so only a state that no log
 * continues may be packed. The keys keep their order, and so does their expiry.
 */

import { SNAPSHOT_CHUNK_BYTES } from '../../../core/base/limits.ts';
import { FREE, KEY_LENGTH_AT, RECORD_BYTES } from '../../../core/store/kv/model/record.ts';
import type { RowsPart } from '../../../core/store/kv/table/frozen-rows.ts';
import type { StatePart, StateSource } from './state-source.ts';

const NO_FREE_ROW = -1;
/** As in a node's own snapshots, no part crosses a multiple of this, so each fits one page of rows. */
const BLOCK_ROWS = SNAPSHOT_CHUNK_BYTES / RECORD_BYTES;

/** Reads the source twice if it has free rows, because the first part must name the number of rows. */
export function* packedParts(source: Pick<StateSource, 'parts'>): Generator<StatePart, void> {
  const [head] = source.parts();
  if (head?.kind !== 'head' || head.firstFreeRow === NO_FREE_ROW) {
    yield* source.parts();
    return;
  }
  const rowCount = countKeys(source);
  let nextRow = 0;
  for (const part of source.parts()) {
    if (part.kind !== 'rows') {
      yield part.kind === 'head' ? { ...part, rowCount, firstFreeRow: NO_FREE_ROW } : part;
      continue;
    }
    for (const taken = takenIn(part); taken.length > 0;) {
      const offsets = taken.splice(0, BLOCK_ROWS - (nextRow % BLOCK_ROWS));
      yield select(part, offsets, nextRow);
      nextRow += offsets.length;
    }
  }
}

function countKeys(source: Pick<StateSource, 'parts'>): number {
  let count = 0;
  for (const part of source.parts()) {
    if (part.kind === 'rows') count += takenIn(part).length;
    // The Redis keys follow all rows.
    else if (part.kind === 'redisKeys') break;
  }
  return count;
}

/** The offsets of the rows that hold a key. */
function takenIn({ records }: RowsPart): number[] {
  const offsets: number[] = [];
  for (let at = 0; at * RECORD_BYTES < records.length; at++)
    if (records[at * RECORD_BYTES + KEY_LENGTH_AT] !== FREE) offsets.push(at);
  return offsets;
}

function select(part: RowsPart, offsets: readonly number[], firstRow: number): RowsPart {
  const records = new Uint8Array(offsets.length * RECORD_BYTES);
  const newRows = new Map<number, number>();
  for (const [at, offset] of offsets.entries()) {
    const from = offset * RECORD_BYTES;
    records.set(part.records.subarray(from, from + RECORD_BYTES), at * RECORD_BYTES);
    newRows.set(part.firstRow + offset, firstRow + at);
  }
  const beside = part.beside.flatMap((each) => {
    const row = newRows.get(each.row);
    return row === undefined ? [] : { ...each, row };
  });
  const [expiries, unixTimes] = [part.expiries, part.unixTimes].map((column) => {
    const times = column && Float64Array.from(offsets, (offset) => column[offset]!);
    return times?.some((time) => time !== 0) === true ? times : undefined;
  });
  return {
    kind: 'rows',
    firstRow,
    records,
    beside,
    ...(expiries && { expiries }),
    ...(unixTimes && { unixTimes }),
  };
}
