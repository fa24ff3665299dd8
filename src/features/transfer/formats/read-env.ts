/**
 * Reads .env files: `NAME=value`, with an optional `export`, comments, and quoted values that may
 * span lines. Variables are not expanded.
 *
 * The dotenv package is not used because it loses data silently: it skips a line that it cannot
 * parse, and cuts `PASSWORD=abc#def` at the `#`. Here, as in a shell, `#` begins a comment in an
 * unquoted value only after white space.
 *
 * Shells, dotenv libraries, Docker and Java disagree about the rest, so a value that one of them
 * would read differently gets a note.
 */

import type { Value } from '../../../core/store/kv/model/value.ts';
import { valueOfBytes } from './json-value.ts';
import { FormatError, MAX_RECORD_LENGTH, quoted, valueOfText, type RecordSink } from './record.ts';
import { forEachLine, type TextChunks } from './text-input.ts';

export const ASSIGNMENT = /^\s*(?:export\s+|declare -x )?([\p{L}\p{N}_./:-]+)\s*=(.*)$/su;

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', '\n': '' };

/** How shells write a single quote inside single quotes. */
const QUOTE_IN_QUOTES = /'\\''|'"'"'/g;
/** The escapes of `$'…'`, in which Bash writes values that have control characters. */
const ANSI_C_ESCAPE = /\\(?:([0-7]{1,3})|x([\dA-Fa-f]{1,2})|([abeEfnrtv\\'"?]))/g;
const ANSI_C_LETTERS: Readonly<Record<string, string>> = {
  ...ESCAPES,
  a: '\x07',
  b: '\b',
  e: '\x1b',
  E: '\x1b',
  f: '\f',
  v: '\v',
};

const REFERENCE = /(?<!\\)(?:\\\\)*(?:\$[{(A-Za-z_]|`)/;
const REFERENCE_NOTE = 'references such as ${NAME} and $(command) are stored as they are written';
/** For each opening quote, or none, the patterns of the written value that need a note. */
const DOUBTS: Readonly<Record<string, readonly (readonly [RegExp, string])[]>> = {
  '': [
    [REFERENCE, REFERENCE_NOTE],
    [/\\/, 'backslashes outside quotes are stored as they are written, and not read as escapes'],
    [/["']/, 'quotes inside a value are stored as they are written'],
    [/\s#/, 'a # after a blank was read as a comment; quote the value to keep it'],
    [/^[^#]+\s$/, 'blanks at the end of a value were removed; quote the value to keep them'],
    [
      /;\s*(?:$|export\s)|\s[A-Z_]+=/,
      'a line holds one assignment, so all that follows the first = is its value',
    ],
  ],
  '"': [
    [REFERENCE, REFERENCE_NOTE],
    [
      /(?<!\\)(?:\\\\)*\\[nrt]/,
      '\\n, \\r and \\t inside double quotes were read as escapes; single quotes keep them',
    ],
    [
      /(?<!\\)(?:\\\\)*\\[^nrt"\\$`\n]/,
      'escapes such as \\u and \\x inside double quotes are stored as they are written',
    ],
  ],
  "'": [
    [/\$\{/, REFERENCE_NOTE],
    [/\\\\/, 'backslashes inside single quotes are stored as they are written'],
  ],
  '`': [[/^/, 'backticks were read as quotes, and not as a command']],
  "$'": [[/\\[uUc]/, "the escapes \\u and \\c inside $'…' are stored as they are written"]],
};

/** A value as it is written, without its quotes. It is open until its closing quote is read. */
interface OpenValue {
  readonly key: string;
  readonly line: number;
  readonly quote: string;
  text: string;
}

export async function readEnv(chunks: TextChunks, sink: RecordSink): Promise<void> {
  let open: OpenValue | undefined;
  const add = ({ key, line, quote, text }: OpenValue): void => {
    for (const [pattern, note] of DOUBTS[quote]!) if (pattern.test(text)) sink.note(note);
    sink.add({ key, value: valueOf(text, quote) }, line);
  };
  const continueValue = (value: OpenValue, text: string, line: number): OpenValue | undefined => {
    const end = closingQuote(text, value.quote);
    value.text += end === -1 ? `${text}\n` : text.slice(0, end);
    if (value.text.length > MAX_RECORD_LENGTH) throw unclosed(value);
    if (end === -1) return value;
    if (!/^\s*;?\s*(?:#.*)?$/.test(text.slice(end + 1))) {
      const message = `text follows the closing quote of ${value.key}`;
      throw new FormatError(line, message, 'Inside double quotes, write a quote as \\".');
    }
    add(value);
    return undefined;
  };
  await forEachLine(chunks, (text, line) => {
    if (open !== undefined) {
      open = continueValue(open, text, line);
      return;
    }
    if (/^\s*(?:#|$)/.test(text)) return;
    const [, key, rest = ''] = ASSIGNMENT.exec(text) ?? [];
    if (key === undefined) {
      const advice = 'Begin a comment with #, and quote a value that spans lines.';
      throw new FormatError(line, `${quoted(text)} is not of the form NAME=value`, advice);
    }
    const start = rest.trimStart();
    const quote = /^(?:["'`]|\$')/.exec(start)?.[0];
    if (quote === undefined) add({ key, line, quote: '', text: rest });
    else open = continueValue({ key, line, quote, text: '' }, start.slice(quote.length), line);
  });
  if (open !== undefined) throw unclosed(open);
}

function closingQuote(text: string, quote: string): number {
  for (let at = 0; at < text.length; at += 1) {
    if (quote === "'" && text.startsWith(`'\\''`, at)) at += 3;
    else if (quote === "'" && text.startsWith(`'"'"'`, at)) at += 4;
    else if (text[at] === quote.at(-1)) return at;
    else if (text[at] === '\\' && (quote === '"' || quote === "$'")) at += 1;
  }
  return -1;
}

function valueOf(text: string, quote: string): Value {
  switch (quote) {
    case '':
      return valueOfText(text.replace(/\s#.*/s, '').trim());
    case '"':
      return valueOfText(unescaped(text));
    case "'":
      return valueOfText(text.replaceAll(QUOTE_IN_QUOTES, "'"));
    case "$'":
      return valueOfBytes(bytesOfAnsiC(text));
    default:
      return valueOfText(text);
  }
}

/** A numeric escape is one byte, and several of them may form one character. */
function bytesOfAnsiC(text: string): Buffer {
  const resolve = (_: string, octal?: string, hex?: string, letter?: string): string => {
    if (letter !== undefined) return ANSI_C_LETTERS[letter] ?? letter;
    return String.fromCharCode(octal === undefined ? parseInt(hex!, 16) : parseInt(octal, 8));
  };
  const bytes = Buffer.from(text).toString('latin1');
  return Buffer.from(bytes.replaceAll(ANSI_C_ESCAPE, resolve), 'latin1');
}

/** Resolves the escapes of a double-quoted value. An unknown escape keeps its backslash. */
function unescaped(text: string): string {
  return text.replaceAll(/\\([nrt"\\$`\n])/g, (_, letter: string) => ESCAPES[letter] ?? letter);
}

function unclosed({ key, line, quote }: OpenValue): FormatError {
  return new FormatError(line, `the quote ${quote} in the value of ${key} is never closed`);
}
