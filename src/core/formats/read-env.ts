/**
 * Reads .env files: `NAME=value`, with an optional `export`, comments, and quoted values that may
 * span lines. Variables are not expanded.
 *
 * The dotenv package is not used because it loses data silently: it skips a line that it cannot
 * parse, and cuts `PASSWORD=abc#def` at the `#`. Here, as in a shell, `#` begins a comment in an
 * unquoted value only after white space.
 */

import { FormatError, MAX_RECORD_LENGTH, quoted, valueOfText, type RecordSink } from './record.js';
import { forEachLine, type TextChunks } from './text-input.js';

export const ASSIGNMENT = /^\s*(?:export\s+|declare -x )?([\p{L}\p{N}_./:-]+)\s*=(.*)$/su;

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', '\n': '' };

/** A quoted value whose closing quote has not been read yet. */
interface OpenValue {
  readonly key: string;
  readonly line: number;
  readonly quote: string;
  text: string;
}

export async function readEnv(chunks: TextChunks, sink: RecordSink): Promise<void> {
  let open: OpenValue | undefined;
  const add = (key: string, text: string, line: number): void => {
    if (text.includes('${')) sink.note('references such as ${NAME} are stored as they are written');
    sink.add({ key, value: valueOfText(text) }, line);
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
    add(value.key, value.quote === '"' ? unescaped(value.text) : value.text, value.line);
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
    const quote = /^["'`]/.exec(start)?.[0];
    if (quote === undefined) add(key, rest.replace(/\s#.*/s, '').trim(), line);
    else open = continueValue({ key, line, quote, text: '' }, start.slice(1), line);
  });
  if (open !== undefined) throw unclosed(open);
}

function closingQuote(text: string, quote: string): number {
  for (let at = 0; at < text.length; at += 1) {
    if (text[at] === quote) return at;
    if (text[at] === '\\' && quote === '"') at += 1;
  }
  return -1;
}

/** Resolves the escapes of a double-quoted value. An unknown escape keeps its backslash. */
function unescaped(text: string): string {
  return text.replaceAll(/\\([nrt"\\$`\n])/g, (_, letter: string) => ESCAPES[letter] ?? letter);
}

function unclosed({ key, line, quote }: OpenValue): FormatError {
  return new FormatError(line, `the quote ${quote} in the value of ${key} is never closed`);
}
