/**
 * The text formats of `omnikv export`. Every line is one record, so the number of records, by which an
 * import notices that some are missing, is a field of the first one. The same field marks the last
 * record, which a cut always removes and a filter often keeps.
 */

import type { KeyPiece } from '../../redis/key-readers/key-piece.ts';
import { END_OF_EXPORT, ttlFromOf } from './export-fields.ts';
import { escapeFormulas } from './formula-escape.ts';
import { textOfValue, type KeyRecord } from './record.ts';
import { jsonOfLibrary, jsonOfPiece, type NamedLibrary } from './redis-record.ts';

export const EXPORT_FORMATS = ['jsonl', 'csv'] as const;

export interface ExportContent {
  /** The number of all records, pieces and libraries. */
  readonly count?: number | undefined;
  readonly records: Iterable<KeyRecord>;
  /** CSV can hold neither of these. */
  readonly pieces?: Iterable<KeyPiece>;
  readonly libraries?: readonly NamedLibrary[];
}

const CHUNK_LENGTH = 64 * 1024;

/** Yields whole lines, many at a time. */
export function* writeExport(
  content: ExportContent,
  format: (typeof EXPORT_FORMATS)[number],
): Generator<string, void> {
  let text = '';
  for (const line of format === 'csv' ? csvLines(content) : jsonLines(content)) {
    text += `${line}\n`;
    if (text.length < CHUNK_LENGTH) continue;
    yield text;
    text = '';
  }
  if (text !== '') yield text;
}

function* jsonLines(content: ExportContent): Generator<string, void> {
  let number = 0;
  for (const record of jsonRecords(content)) {
    const exportedRecords = statedIn(++number, content.count);
    yield JSON.stringify(exportedRecords === undefined ? record : { ...record, exportedRecords });
  }
}

/** Returns the `exportedRecords` of a record. `number` counts from 1. */
function statedIn(number: number, count: number | undefined): number | undefined {
  if (number === 1) return count;
  return number === count ? END_OF_EXPORT : undefined;
}

/** The Redis records come first, so that `import` sees at once that this is no list of operations. */
function* jsonRecords({ libraries = [], pieces = [], records }: ExportContent): Generator<object> {
  yield* libraries.map(jsonOfLibrary);
  for (const piece of pieces) yield jsonOfPiece(piece);
  for (const record of records) {
    const { key, value, ttlMs } = record;
    const typed = { kind: value.kind, value: textOfValue(value) };
    yield { op: 'put', key, value: typed, ttlMs, ttlFrom: ttlFromOf(record) };
  }
}

function* csvLines({ records, count }: ExportContent): Generator<string, void> {
  yield 'key,value,kind,ttlMs,ttlFrom,exportedRecords';
  let number = 0;
  for (const record of records) {
    const { key, value, ttlMs } = record;
    const cells = [csvCell(key), csvCell(textOfValue(value)), value.kind];
    yield [...cells, ttlMs, ttlFromOf(record), statedIn(++number, count)].join();
  }
}

function csvCell(text: string): string {
  const cell = escapeFormulas(text);
  return /^[\w./:@+=-]*$/.test(cell) ? cell : `"${cell.replaceAll('"', '""')}"`;
}
