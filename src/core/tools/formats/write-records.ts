/**
 * The formats of `omnikv export`.
 */

import type { KeyPiece } from '../redis-transfer/key-piece.js';
import { escapeFormulas } from './formula-escape.js';
import { textOfValue, type KeyRecord } from './record.js';
import { lineOfPiece } from './redis-record.js';

interface RecordWriter {
  readonly header: string;
  readonly line: (record: KeyRecord) => string;
}

const WRITERS = {
  jsonl: {
    header: '',
    line: ({ key, value, ttlMs }) => {
      const typed = { kind: value.kind, value: textOfValue(value) };
      return `${JSON.stringify({ op: 'put', key, value: typed, ttlMs })}\n`;
    },
  },
  csv: {
    header: 'key,value,kind,ttlMs\n',
    line: ({ key, value, ttlMs }) =>
      `${csvCell(key)},${csvCell(textOfValue(value))},${value.kind},${ttlMs ?? ''}\n`,
  },
} as const satisfies Record<string, RecordWriter>;

export type ExportFormat = keyof typeof WRITERS;
export const EXPORT_FORMATS = Object.keys(WRITERS) as readonly ExportFormat[];

const CHUNK_LENGTH = 64 * 1024;

/** Yields whole lines, many at a time. */
export function writeRecords(
  records: Iterable<KeyRecord>,
  format: ExportFormat,
): Generator<string, void> {
  const { header, line }: RecordWriter = WRITERS[format];
  return chunksOf(records, line, header);
}

/** Writes JSON Lines, because CSV cannot hold Redis keys. */
export function writePieces(pieces: Iterable<KeyPiece>): Generator<string, void> {
  return chunksOf(pieces, lineOfPiece, '');
}

function* chunksOf<Item>(
  records: Iterable<Item>,
  line: (record: Item) => string,
  header: string,
): Generator<string, void> {
  let text = header;
  for (const record of records) {
    text += line(record);
    if (text.length < CHUNK_LENGTH) continue;
    yield text;
    text = '';
  }
  if (text !== '') yield text;
}

function csvCell(text: string): string {
  const cell = escapeFormulas(text);
  return /^[\w./:@+=-]*$/.test(cell) ? cell : `"${cell.replaceAll('"', '""')}"`;
}
