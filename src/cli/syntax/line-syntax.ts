/**
 * Tokenises a line of operations for `batch` and `shell`: words, quotes and comments.
 *
 * Words are separated by spaces or tabs, and statements by `;`. A `#` at the start of a word begins
 * a comment. Text in single quotes is literal, double quotes support JSON's escapes, and a
 * backslash outside quotes makes the next character literal, unless that is a letter or a digit.
 * Nothing is ever expanded. The output of `quoteWord` parses back to the same word.
 */

import { LineError } from './line-error.ts';
import { escapeControls } from '../../core/base/text.ts';

export interface Word {
  readonly text: string;
  /** The offset of the word in the line, in UTF-16 code units. */
  readonly at: number;
  /**
   * True if the word contains a quote or a backslash, which keeps it from being read as a flag,
   * unless it has the form `--name=value`.
   */
  readonly isQuoted: boolean;
  /** The text before the word's first quote or backslash. */
  readonly plain?: string;
  /**
   * The position of the word's first backslash that was probably meant literally, but was dropped.
   */
  readonly lostBackslashAt?: number | undefined;
  readonly isBeforeComment?: boolean;
}

export type Statement = readonly Word[];

/** A part of a word, and the offset in the line just after it. */
interface Piece {
  readonly text: string;
  readonly end: number;
}

/** Throws LineError. */
export function splitLine(line: string): readonly Statement[] {
  const statements: Word[][] = [];
  let words: Word[] = [];
  let at = 0;
  for (;;) {
    while (line[at] === ' ' || line[at] === '\t') at += 1;
    const first = line[at];
    if (first === '#' && words.length > 0) words.push({ ...words.pop()!, isBeforeComment: true });
    if (first === undefined || first === '#') break;
    if (first === ';') {
      if (words.length > 0) statements.push(words);
      words = [];
      at += 1;
      continue;
    }
    const { word, end } = readWord(line, at);
    words.push(word);
    at = end;
  }
  if (words.length > 0) statements.push(words);
  return statements;
}

function readWord(line: string, start: number): { readonly word: Word; readonly end: number } {
  let text = '';
  let plain: string | undefined;
  let lostBackslashAt: number | undefined;
  let at = start;
  for (;;) {
    const plainEnd = endOfPlain(line, at);
    text += line.slice(at, plainEnd);
    at = plainEnd;
    plain ??= text;
    const piece = readSpecial(line, at);
    if (piece === undefined)
      return {
        word: { text, at: start, isQuoted: at > start + plain.length, plain, lostBackslashAt },
        end: at,
      };
    lostBackslashAt ??= lostBackslash(line, at, at === start);
    text += piece.text;
    at = piece.end;
  }
}

/** Finds a backslash that escapes ordinary punctuation, or that follows a drive as in "C:\new". */
function lostBackslash(line: string, at: number, isWordStart: boolean): number | undefined {
  if (/^"[A-Za-z]:\\[^\\]/.test(line.slice(at, at + 5))) return at + 3;
  const special = ` \t;'"\\${isWordStart ? '#{-' : ''}`;
  return line[at] === '\\' && !special.includes(line[at + 1]!) ? at : undefined;
}

function endOfPlain(line: string, start: number): number {
  let at = start;
  while (at < line.length && !' \t;\'"\\'.includes(line[at] ?? '')) at += 1;
  return at;
}

/** Reads a quoted or escaped part of a word. Returns undefined at the end of the word. */
function readSpecial(line: string, at: number): Piece | undefined {
  switch (line[at]) {
    case "'":
      return readSingleQuoted(line, at);
    case '"':
      return readDoubleQuoted(line, at);
    case '\\':
      return readEscaped(line, at);
    default:
      return undefined;
  }
}

function readSingleQuoted(line: string, at: number): Piece {
  const close = line.indexOf("'", at + 1);
  if (close === -1) throw unclosed(at, "'");
  return { text: line.slice(at + 1, close), end: close + 1 };
}

function readEscaped(line: string, at: number): Piece {
  // No program escapes these characters, so the backslash belongs to a path or a pattern.
  if (/[\p{L}\p{N}]/u.test(line[at + 1] ?? ''))
    throw new LineError(at, `a backslash before ${line[at + 1]} escapes nothing`, [
      'to keep the backslash, put the word in single quotes or write \\\\',
    ]);
  if (at + 1 < line.length) return { text: line[at + 1] ?? '', end: at + 2 };
  throw new LineError(at, 'the line ends with a backslash', [
    'an operation must fit on one line; write \\\\ for a backslash',
  ]);
}

function readDoubleQuoted(line: string, open: number): Piece {
  const special = /["\\]/g;
  let text = '';
  for (let at = open + 1; ;) {
    special.lastIndex = at;
    const found = special.exec(line)?.index;
    if (found === undefined) throw unclosed(open, '"');
    text += line.slice(at, found);
    if (line[found] === '"') return { text, end: found + 1 };
    const escape = readJsonEscape(line, found);
    text += escape.text;
    at = escape.end;
  }
}

function readJsonEscape(line: string, at: number): Piece {
  const letter = line[at + 1] ?? '';
  const escape = /^\\(?:["\\/bfnrt]|u[\dA-Fa-f]{4})/.exec(line.slice(at, at + 6))?.[0];
  if (escape !== undefined)
    return { text: JSON.parse(`"${escape}"`) as string, end: at + escape.length };
  throw new LineError(at, `\\${letter} is not an escape between double quotes`, [
    'the escapes are those of JSON: \\" \\\\ \\n \\t \\u0041; single quotes have none',
  ]);
}

function unclosed(at: number, quote: string): LineError {
  return new LineError(at, `the quote ${quote} is never closed`, [
    `close it, or write \\${quote} for the character itself`,
  ]);
}

/** Converts a UTF-16 offset into a column number, counted in characters from 1. */
export function columnOf(line: string, at: number): number {
  return Array.from(line.slice(0, at)).length + 1;
}

/** Quotes a word, if necessary, so that `splitLine` reads it back unchanged. */
export function quoteWord(word: string): string {
  if (/^[\w@%+=:,./][\w@%+=:,./-]*$/.test(word)) return word;
  const isPlain = escapeControls(word) === word && !/[\t\n\p{Surrogate}]/u.test(word);
  if (isPlain && !word.includes("'")) return `'${word}'`;
  return escapeControls(JSON.stringify(word));
}
