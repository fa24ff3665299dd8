/**
 * Detects the layout of a CSV file from its beginning: its separator, where its header is, and
 * which columns hold the key and the value. A layout that is ambiguous is an error.
 */

import { parse, type Options } from 'csv-parse/sync';

import { FormatError, isKind, MAX_RECORD_LENGTH, quoted, type ColumnChoice } from './record.ts';
import { detectTabQuoting, type Quoting } from './table-quoting.ts';

export interface CsvChoice extends ColumnChoice {
  readonly delimiter?: string | undefined;
  /** If undefined, it is `double`, unless a tab-separated file shows that its quotes are data. */
  readonly quoting?: Quoting | undefined;
  /**
   * Whether the table has a header row. If undefined, a header is assumed if its column names are
   * recognised.
   */
  readonly hasHeader?: boolean | undefined;
}

export interface CsvLayout {
  readonly delimiter: string;
  readonly quoting: Quoting;
  /** The rows before the data: a `sep=` line, titles and the header. */
  readonly skippedRows: number;
  readonly header: Row | undefined;
  readonly titleCount: number;
  /** A row with more cells probably has a separator that lacks its quotes. */
  readonly width: number;
  readonly keyAt: number;
  readonly valueAt: number;
  /** The column in which `omnikv export` names the kind of each value; -1 if there is none. */
  readonly kindAt: number;
  /** The column named ttlMs; -1 if there is none. */
  readonly ttlAt: number;
  /** The columns ttlFrom and exportedRecords of `omnikv export`; -1 if there is none. */
  readonly ttlFromAt: number;
  readonly countAt: number;
}

export type Row = readonly string[];

interface Table {
  readonly delimiter: string;
  readonly quoting: Quoting;
  readonly rows: readonly Row[];
}

const DELIMITERS = ['\t', ';', ',', '|'];
const MAX_TITLE_ROWS = 30;
const SEPARATOR_LINE = /^"?sep=(.)"?[,;\t]*(?:\r|\n|$)/i;
/** Column names in order of preference. */
const KEY_NAMES =
  'key keys k schlüssel clé cle clave chiave chave sleutel ключ 键 キー name setting variable parameter property id';
const VALUE_NAMES = 'value values val v wert valeur valor valore waarde значение 值 値';

const NAME_COLUMNS = '--key-column and --value-column choose columns by name or by number, from 1';

export function parserOptions(delimiter: string, quoting: Quoting): Options {
  return {
    delimiter,
    record_delimiter: ['\r\n', '\n', '\r'],
    relax_column_count: true,
    relax_quotes: true,
    ...(quoting === 'double' ? { trim: true } : { quote: false }),
    max_record_size: MAX_RECORD_LENGTH,
  };
}

/** The number of cells up to the last one that is not empty. */
export function widthOf(row: Row): number {
  return row.findLastIndex((cell) => cell !== '') + 1;
}

export function isBlankOrComment(row: Row): boolean {
  return widthOf(row) === 0 || (row.length === 1 && row[0]!.startsWith('#'));
}

export function hasKnownHeader(sample: string): boolean {
  return tablesOf(sample, {}).some(({ rows }) => findHeader(rows, {}) !== -1);
}

/** `sample` is the beginning of the file. Throws FormatError. */
export function detectLayout(sample: string, choice: CsvChoice): CsvLayout {
  const tables = tablesOf(sample, choice);
  for (const table of choice.hasHeader === false ? [] : tables) {
    const at = findHeader(table.rows, choice);
    if (at !== -1) return layoutWithHeader(table, at, choice);
  }
  const named = [choice.keyColumn, choice.valueColumn].filter((name) => /\D/.test(name ?? ''));
  if (named.length > 0) {
    const names = [choice.keyColumn ?? 'key', choice.valueColumn ?? 'value'].map(quoted);
    throw new FormatError(undefined, `no header names ${names.join(' and ')}`, NAME_COLUMNS);
  }
  return layoutByPosition(chooseTable(tables), choice);
}

function tablesOf(sample: string, choice: CsvChoice): readonly Table[] {
  const declared = SEPARATOR_LINE.exec(sample)?.[1];
  const given = choice.delimiter ?? declared;
  return (given === undefined ? DELIMITERS : [given]).map((delimiter) => {
    const quoting = choice.quoting ?? (delimiter === '\t' ? detectTabQuoting(sample) : 'double');
    const rows: Row[] = [];
    try {
      parse(sample, {
        ...parserOptions(delimiter, quoting),
        on_record: (row) => void rows.push(row),
      });
    } catch {
      // The sample may end inside a quoted cell. The reader reports real errors with their line.
    }
    if (declared !== undefined) rows[0] = [];
    return { delimiter, quoting, rows };
  });
}

function hasBothColumns({ keyColumn, valueColumn }: CsvChoice): boolean {
  return keyColumn !== undefined && valueColumn !== undefined;
}

function columnOf(row: Row, chosen: string | undefined, names: string): number {
  if (chosen !== undefined && /^\d+$/.test(chosen)) return Number(chosen) - 1;
  const cells = row.map((cell) => cell.normalize().replace(/^#/, '').trim().toLowerCase());
  const wanted = chosen === undefined ? names.split(' ') : [chosen.normalize().toLowerCase()];
  const name = wanted.find((candidate) => cells.includes(candidate));
  return name === undefined ? -1 : cells.indexOf(name);
}

function findHeader(rows: readonly Row[], choice: CsvChoice): number {
  const named = (column: string | undefined) => (/\D/.test(column ?? '') ? column : undefined);
  const isNumbered = (column: string | undefined) => column !== named(column);
  const { keyColumn, valueColumn } = choice;
  const isByName = named(keyColumn) !== undefined || named(valueColumn) !== undefined;
  return rows.slice(0, MAX_TITLE_ROWS).findIndex((row) => {
    const has = (column: string | undefined, names: string): boolean =>
      (isByName && isNumbered(column)) || columnOf(row, named(column), names) !== -1;
    return has(keyColumn, KEY_NAMES) && has(valueColumn, VALUE_NAMES);
  });
}

function layoutWithHeader(
  { delimiter, quoting, rows }: Table,
  at: number,
  choice: CsvChoice,
): CsvLayout {
  const header = rows[at]!;
  const above = rows.slice(0, at).filter((row) => widthOf(row) > 0);
  const looksLikeData = (row: Row): boolean => widthOf(row) > 1 && !row[0]!.startsWith('#');
  const isAmbiguous = at > 0 && looksLikeData(rows[at - 1]!) && above.every(looksLikeData);
  if (isAmbiguous && choice.hasHeader === undefined) {
    throw new FormatError(
      at + 1,
      'this row looks like a header, but the rows above it look like data',
      '--header skips the rows above it; --no-header imports every row',
    );
  }
  const keyAt = columnOf(header, choice.keyColumn, KEY_NAMES);
  const valueAt = columnOf(header, choice.valueColumn, VALUE_NAMES);
  for (const [column, chosen] of [
    [keyAt, choice.keyColumn],
    [valueAt, choice.valueColumn],
  ] as const) {
    const name = header[column]?.toLowerCase();
    if (chosen === undefined && header.filter((cell) => cell.toLowerCase() === name).length > 1) {
      throw new FormatError(at + 1, `two columns are named ${quoted(name ?? '')}`, NAME_COLUMNS);
    }
  }
  const ttlAt = columnOf(header, undefined, 'ttlms');
  const kindAt = columnOf(header, undefined, 'kind');
  // If the first data row is too long for the sample, the header alone identifies an omnikv export.
  const first = rows.slice(at + 1).find((row) => kindAt < widthOf(row));
  const hasKinds = first === undefined || isKind(first[kindAt]?.toLowerCase());
  return {
    delimiter,
    quoting,
    skippedRows: at + 1,
    header,
    titleCount: above.length,
    width: hasBothColumns(choice) ? Infinity : widthOf(header),
    keyAt,
    valueAt,
    kindAt: hasKinds ? kindAt : -1,
    ttlAt: ttlAt === keyAt || ttlAt === valueAt ? -1 : ttlAt,
    ttlFromAt: columnOf(header, undefined, 'ttlfrom'),
    countAt: columnOf(header, undefined, 'exportedrecords'),
  };
}

/**
 * Returns the table whose separator splits the most rows. Throws FormatError for a tie that the
 * rules below do not resolve.
 */
function chooseTable(tables: readonly Table[]): Table {
  const scores = tables.map(({ rows }) => rows.filter((row) => row.length > 1).length);
  const best = Math.max(...scores);
  const [first, second] = tables.filter((_, at) => scores[at] === best);
  if (first === undefined || (best === 0 && second !== undefined)) {
    throw new FormatError(
      undefined,
      'the format is not recognised: it is not JSON, CSV, TSV, .env or a list of operations',
      '--format names the format, and --delimiter the separator of a table',
    );
  }
  // Tabs are rarely data, and a comma between digits in a file with semicolons is a decimal comma.
  const hasOnlyDecimalCommas = first.rows.flat().every((cell) => !/(?<!\d),|,(?!\d)/.test(cell));
  const isClear = first.delimiter === '\t' || (first.delimiter === ';' && hasOnlyDecimalCommas);
  if (second === undefined || isClear) return first;
  throw new FormatError(
    undefined,
    `the file has no header, and both ${first.delimiter} and ${second.delimiter} could be its separator`,
    `--delimiter '${first.delimiter}' or --delimiter '${second.delimiter}'`,
  );
}

function layoutByPosition({ delimiter, quoting, rows }: Table, choice: CsvChoice): CsvLayout {
  const start = Math.max(
    0,
    rows.findIndex((row) => row.length > 1 && widthOf(row) > 0),
  );
  const first = rows[start] ?? [];
  const width = Math.max(2, widthOf(first));
  if (width > 2 && !hasBothColumns(choice)) {
    const message = `${quoted(first.join(delimiter))} has ${width} columns, and no header names "key" and "value"`;
    throw new FormatError(start + 1, message, NAME_COLUMNS);
  }
  const header = choice.hasHeader === true ? first : undefined;
  const keyAt = Number(choice.keyColumn ?? (choice.valueColumn === '1' ? 2 : 1)) - 1;
  const valueAt = Number(choice.valueColumn ?? (keyAt === 1 ? 1 : 2)) - 1;
  return {
    delimiter,
    quoting,
    skippedRows: header === undefined ? start : start + 1,
    header,
    titleCount: rows.slice(0, start).filter((row) => !isBlankOrComment(row)).length,
    width: hasBothColumns(choice) ? Infinity : Math.max(2, keyAt + 1, valueAt + 1),
    keyAt,
    valueAt,
    kindAt: -1,
    ttlAt: -1,
    ttlFromAt: -1,
    countAt: -1,
  };
}
