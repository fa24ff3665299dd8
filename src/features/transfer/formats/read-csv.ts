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
} from './csv-layout.ts';
import { recordCountOfText, timesOf } from './export-fields.ts';
import { unescapeFormulas } from './formula-escape.ts';
import {
  droppedExpiry,
  FormatError,
  holdsExpiry,
  isKind,
  quoted,
  ttlOfText,
  valueOfKind,
  valueOfText,
  type KeyRecord,
  type RecordSink,
} from './record.ts';
import { doubtsAbout, unescapeCell } from './table-quoting.ts';
import type { TextChunks } from './text-input.ts';

const QUOTING =
  'Put double quotes around a cell that holds a separator, and double a quote inside it.';

const NO_QUOTING =
  '--quoting none reads quotes as data, and --quoting backslash also resolves \\t and \\n';
/** Only a row with one of these characters can have been misread. */
const MAY_BE_MISREAD = /["'\\]|[^\S\r\n]/;

/** `isQuotingNamed` says that the user chose the quoting, so that nothing about it is guessed. */
export async function readCsv(
  chunks: TextChunks,
  layout: CsvLayout,
  sink: RecordSink,
  isQuotingNamed: boolean,
): Promise<void> {
  const { delimiter, quoting, keyAt, valueAt, countAt } = layout;
  const unused = unusedColumns(layout);
  describeLayout(layout, sink);
  // A table with kinds comes from `omnikv export`, whose quoting is known.
  const isGuessed = !isQuotingNamed && layout.kindAt === -1;
  let rowCount = 0;
  let line = 1;
  let isLastRowCut = false as boolean;
  const onData = (row: Row, raw: string): void => {
    const skipped = reasonToSkip(row, layout);
    if (skipped !== undefined) {
      sink.note(skipped);
      return;
    }
    const record = recordOf(quoting === 'backslash' ? row.map(unescapeCell) : row, layout, line);
    sink.add(record, line);
    if (row[countAt]) sink.expect(recordCountOfText(row[countAt], line));
    // The first row of an export ends with the number of records, which a cut would shorten.
    const mayLackText =
      row.length <= countAt || (countAt !== -1 && rowCount === layout.skippedRows + 1);
    isLastRowCut = mayLackText && !/[\r\n]$/.test(raw);
    for (const [at, name] of record.ttlMs === undefined ? unused : [])
      if (holdsExpiry(name, row[at] ?? '')) sink.unsupported(droppedExpiry('column', name));
    if (!isGuessed || !MAY_BE_MISREAD.test(raw)) return;
    const cells = [row[keyAt]!, row[valueAt]!];
    for (const doubt of doubtsAbout({ raw, cells, delimiter, quoting })) sink.note(doubt);
  };
  const onRecord = (parsed: unknown): undefined => {
    const { record: row, raw } = parsed as { readonly record: Row; readonly raw: string };
    rowCount += 1;
    if (rowCount > layout.skippedRows && widthOf(row) > 0) onData(row, raw);
    line += row.reduce((count, cell) => count + cell.split('\n').length - 1, 1);
  };
  try {
    const options = { ...parserOptions(delimiter, quoting), raw: true, on_record: onRecord };
    await pipeline(chunks, parse(options).resume());
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    if (quoting !== 'double') throw new FormatError(line, 'the line is too long');
    const isUnclosed = ['CSV_QUOTE_NOT_CLOSED', 'CSV_MAX_RECORD_SIZE'].includes(error.code);
    const message = isUnclosed ? 'a quote is never closed' : 'text follows a closing quote';
    throw new FormatError(line, message, QUOTING, NO_QUOTING);
  }
  if (!isLastRowCut) return;
  const advice = 'Use a whole export, or end this row with a line break.';
  throw new FormatError(line - 1, 'the export ends in the middle of a row', advice);
}

function reasonToSkip(row: Row, layout: CsvLayout): string | undefined {
  if (isBlankOrComment(row)) return 'lines that begin with # and have no separator were skipped';
  if (isRepeatedHeader(row, layout)) return 'a repeated header row was skipped';
  const isRule = layout.delimiter === '|' && row.every((cell) => /^(?::?-{3,}:?)?$/.test(cell));
  return isRule ? 'a row of dashes was skipped' : undefined;
}

function describeLayout(layout: CsvLayout, sink: RecordSink): void {
  const { header, titleCount } = layout;
  if (titleCount > 0) sink.note(`rows above the table were skipped as a title: ${titleCount}`);
  if (header === undefined) {
    const separator = quoted(layout.delimiter);
    sink.note(
      `no header was recognised, so the first row is data; --header skips it. The separator is ${separator}`,
    );
    return;
  }
  const unused = unusedColumns(layout).map(([, name]) => quoted(name));
  if (unused.length > 0) sink.note(`columns that are not imported: ${unused.join(', ')}`);
}

function unusedColumns(layout: CsvLayout): readonly (readonly [at: number, name: string])[] {
  const { header = [], keyAt, valueAt, kindAt, ttlAt, ttlFromAt, countAt } = layout;
  const used = [keyAt, valueAt, kindAt, ttlAt, ttlFromAt, countAt];
  return [...header.entries()].filter(([at, name]) => name !== '' && !used.includes(at));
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
  const times = timesOf(ttlOfText(row[layout.ttlAt] ?? '', line), row[layout.ttlFromAt], line);
  if (kind === '') return { key, value: valueOfText(text), ...times };
  if (!isKind(kind))
    throw new FormatError(line, `the kind ${quoted(kind)} is not u64, text or bytes`);
  return {
    key: unescapeFormulas(key),
    value: valueOfKind(kind, unescapeFormulas(text), line),
    ...times,
  };
}
