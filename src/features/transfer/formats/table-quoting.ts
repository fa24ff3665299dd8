/**
 * How the cells of a table are quoted, and the notes for cells that may have been misread.
 *
 * CSV has one convention, but tab-separated files have three. Spreadsheets quote as in CSV. The
 * media type text/tab-separated-values has no quoting, so a quote is data. PostgreSQL's COPY and
 * `mysql --batch` also treat quotes as data, and write tabs and newlines with a backslash.
 */

export const QUOTINGS = ['double', 'backslash', 'none'] as const;

export type Quoting = (typeof QUOTINGS)[number];

const QUOTED_CELL = String.raw` *"(?:[^"]|"")*" *`;
/** Cells as a spreadsheet writes them: any cell that has a quote is itself in quotes. */
const SPREADSHEET_CELL = new RegExp(String.raw`(?:${QUOTED_CELL}|[^"\t\r\n]*)(?:[\t\r\n]|$)`, 'y');
const ESCAPES: Readonly<Record<string, string>> = {
  0: '\0',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
};

/**
 * Decides from the beginning of a tab-separated file whether its quotes are data. Backslashes are
 * never interpreted unasked, because `C:\new` is as likely as an escaped newline.
 */
export function detectTabQuoting(sample: string): Quoting {
  const lines = sample.split(/\r\n?|\n/).filter((line) => line !== '');
  const hasUnpairedQuote = lines.some((line) => line.split('"').length % 2 === 0);
  // If every line is a whole row, no cell spans lines, and a quote without a partner is data.
  if (hasUnpairedQuote && new Set(lines.map((line) => line.split('\t').length)).size === 1)
    return 'none';
  for (let at = 0; at < sample.length; at = SPREADSHEET_CELL.lastIndex) {
    SPREADSHEET_CELL.lastIndex = at;
    // The sample may end inside a quoted cell.
    if (!SPREADSHEET_CELL.test(sample))
      return /^"(?:[^"]|"")*$/.test(sample.slice(at)) ? 'double' : 'none';
  }
  return 'double';
}

/** Resolves the escapes of PostgreSQL and MySQL. Their NULL, `\N`, becomes empty text. */
export function unescapeCell(cell: string): string {
  if (cell === '\\N') return '';
  return cell.replaceAll(/\\(.)/gs, (_, letter: string) => ESCAPES[letter] ?? letter);
}

export interface ReadRow {
  /** The row as it is written in the file. */
  readonly raw: string;
  /** The key and the value, as they were read. */
  readonly cells: readonly string[];
  readonly delimiter: string;
  readonly quoting: Quoting;
}

/** Returns a note for each way in which the program that wrote the row may have meant it otherwise. */
export function doubtsAbout({ raw, cells, delimiter, quoting }: ReadRow): readonly string[] {
  const has = (pattern: RegExp): boolean => cells.some((cell) => pattern.test(cell));
  const doubts: string[] = [];
  if (has(delimiter === '\t' ? /\\[\\0bfnrtvN]|\\$/ : /\\["nrt]|^\\N$|\\$/)) {
    doubts.push(
      'backslashes are stored as they are written; --quoting backslash reads them as the escapes of PostgreSQL and MySQL',
    );
  }
  if (has(/^'.*'$|^=".*"$/s)) {
    doubts.push(`quotes such as 'text' and ="text" are not interpreted, and stay in the cell`);
  }
  if (quoting === 'none') {
    if (has(/^"/)) doubts.push('quotes were read as data; --quoting double reads them as in CSV');
    return doubts;
  }
  const pieces = raw.replace(/[\r\n]+$/, '').split(delimiter);
  if (delimiter === '\t' && pieces.some((piece) => /^ *"/.test(piece))) {
    doubts.push('quotes around cells were removed, as in CSV; --quoting none keeps them');
  } else if (cells.some((cell) => /[\r\n].*$/s.exec(cell)?.[0].includes(delimiter))) {
    doubts.push(
      'a cell in quotes spans several lines that look like rows; --quoting none reads quotes as data',
    );
  }
  if (cells.some((cell) => /^".*"./s.test(cell) && raw.includes(cell))) {
    doubts.push('text follows the closing quote of a cell, so its quotes were kept');
  }
  if (pieces.some((piece) => piece !== piece.trim() && cells.includes(piece.trim()))) {
    doubts.push('blanks around cells were removed; put a cell in double quotes to keep them');
  }
  return doubts;
}
