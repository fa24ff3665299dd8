/**
 * Splits an inline command into words by Redis's rules. Whitespace separates words. Double quotes
 * allow the escapes `\xHH`, `\n`, `\r`, `\t`, `\b` and `\a`; single quotes allow only `\'`. A
 * closing quote must end its word.
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';

const SPACES = ' \t\r\v\f';
/** A vertical tab or a form feed is skipped between words, but does not end a word. */
const UNQUOTED_ENDS = ' \t\r"\'';
const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', b: '\b', a: '\x07' };
const HEX_ESCAPE = /^x[0-9a-fA-F]{2}$/;

/** Returns undefined if a quote is not closed, or if a closing quote does not end its word. */
export function splitInline(line: ByteString): ByteString[] | undefined {
  const words: ByteString[] = [];
  for (let at = 0; at < line.length; at++) {
    if (SPACES.includes(line.charAt(at))) continue;
    const start = at;
    while (at < line.length && !UNQUOTED_ENDS.includes(line.charAt(at))) at++;
    let word = line.slice(start, at);
    if (line[at] === '"' || line[at] === "'") {
      const quoted = unquote(line, at);
      if (quoted === undefined) return undefined;
      word += quoted.content;
      at = quoted.end;
      if (at < line.length && !SPACES.includes(line.charAt(at))) return undefined;
    }
    words.push(word);
  }
  return words;
}

/** Reads the quoted string at `start`. `end` is the position after its closing quote. */
function unquote(line: ByteString, start: number): { content: string; end: number } | undefined {
  const quote = line[start];
  const content: string[] = [];
  for (let at = start + 1; at < line.length; at++) {
    const byte = line.charAt(at);
    if (byte === quote) return { content: content.join(''), end: at + 1 };
    if (byte !== '\\' || (quote === "'" && line[at + 1] !== "'")) content.push(byte);
    else if (HEX_ESCAPE.test(line.slice(at + 1, at + 4))) {
      content.push(String.fromCharCode(Number.parseInt(line.slice(at + 2, at + 4), 16)));
      at += 3;
    } else {
      const escaped = line.charAt(++at);
      content.push(ESCAPES[escaped] ?? escaped);
    }
  }
  return undefined;
}
