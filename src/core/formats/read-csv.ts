/**
 * Reads the rows of a CSV or TSV file whose layout (separator, header and columns) csv-layout.ts
 * has detected.
 */

import { pipeline } from 'node:stream/promises';
import { CsvError, parse } from 'csv-parse';

import {
  isBlankOrComment,
  parserOptions,
  widthOf,
  type CsvLayout,
  type Row,
} from './csv-layout.js';
import { unescapeFormulas } from './formula-escape.js';
import {
  FormatError,
  isKind,
  quoted,
  ttlOfText,
  valueOfKind,
  valueOfText,
  type KeyRecord,
  type RecordSink,
} from './record.js';
import type { TextChunks } from './text-input.js';

const QUOTING =
  'Put double quotes around a cell that holds a separator, and double a quote inside it.';

export async function readCsv(
  chunks: TextChunks,
  layout: CsvLayout,
  sink: RecordSink,
): Promise<void> {
  describeLayout(layout, sink);
  let rowCount = 0;
  let line = 1;
  const onRow = (row: Row): undefined => {
    rowCount += 1;
    const isData = rowCount > layout.skippedRows && !isBlankOrComment(row);
    if (isData && isRepeatedHeader(row, layout)) sink.note('a repeated header row was skipped');
    else if (isData) sink.add(recordOf(row, layout, line), line);
    line += row.reduce((count, cell) => count + cell.split('\n').length - 1, 1);
  };
  try {
    await pipeline(
      chunks,
      parse({ ...parserOptions(layout.delimiter), on_record: onRow }).resume(),
    );
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    const isUnclosed = ['CSV_QUOTE_NOT_CLOSED', 'CSV_MAX_RECORD_SIZE'].includes(error.code);
    const message = isUnclosed ? 'a quote is never closed' : 'text follows a closing quote';
    throw new FormatError(line, message, QUOTING);
  }
}

function describeLayout(layout: CsvLayout, sink: RecordSink): void {
  const { header, titleCount, keyAt, valueAt, kindAt, ttlAt } = layout;
  if (titleCount > 0) sink.note(`rows above the table were skipped as a title: ${titleCount}`);
  if (header === undefined) {
    sink.note('no header was recognised, so the first row is data; --header skips it');
    return;
  }
  const unused = header.filter(
    (name, at) => name !== '' && ![keyAt, valueAt, kindAt, ttlAt].includes(at),
  );
  if (unused.length > 0)
    sink.note(`columns that are not imported: ${unused.map(quoted).join(', ')}`);
}

/** Files that were joined with `cat` repeat their header. */
function isRepeatedHeader(row: Row, { header }: CsvLayout): boolean {
  return header?.every((name, at) => row[at] === name) === true;
}

function recordOf(row: Row, layout: CsvLayout, line: number): KeyRecord {
  if (widthOf(row) > layout.width) {
    const message = `the row has ${widthOf(row)} cells, but the table has ${layout.width} columns`;
    throw new FormatError(line, message, QUOTING);
  }
  const key = row[layout.keyAt];
  const text = row[layout.valueAt];
  if (key === undefined || text === undefined) {
    const missing = key === undefined ? 'key' : 'value';
    const message = `the row ${quoted(row.join(layout.delimiter))} has no ${missing} column`;
    throw new FormatError(line, message, 'Remove the row, or add a separator for an empty value.');
  }
  const kind = row[layout.kindAt]?.toLowerCase() ?? '';
  const ttlMs = ttlOfText(row[layout.ttlAt] ?? '', line);
  if (kind === '') return { key, value: valueOfText(text), ttlMs };
  if (!isKind(kind))
    throw new FormatError(line, `the kind ${quoted(kind)} is not u64, text or bytes`);
  return {
    key: unescapeFormulas(key),
    value: valueOfKind(kind, unescapeFormulas(text), line),
    ttlMs,
  };
}
