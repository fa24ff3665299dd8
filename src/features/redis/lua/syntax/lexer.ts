/** Splits Lua 5.1 source into tokens. */

import { allocate, allocateString, charge, chargeScan } from '../runtime/meter.ts';
import { isSpace, toNumber } from '../runtime/numbers.ts';
import { type Chunk, raise } from '../runtime/stack.ts';

export interface Token {
  /** `<name>`, `<number>`, `<string>` or `<eof>`, or else the keyword or symbol itself. */
  readonly type: string;
  /** A name, the digits of a number, or the content of a string. */
  readonly text: string;
  /** The line on which the token ends. */
  readonly line: number;
  /** The delimiter of a string. */
  readonly quote: string;
}

/** These pay for the token, its node in the tree, and the closures that the node becomes. */
const WORK_PER_TOKEN = 30;
export const BYTES_PER_TOKEN = 400;

const KEYWORDS = new Set(
  (
    'and break do else elseif end false for function if in local nil not or repeat return then ' +
    'true until while'
  ).split(' '),
);
const ESCAPES = new Map(
  Object.entries({ a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' }),
);

const NAME = /[A-Za-z_]\w*/y;
const NUMBER = /\.?\d[\d.]*(?:[Ee][+-]?)?\w*/y;
const SYMBOL = /\.{1,3}|[=<>~]=|[^]/y;
const REST_OF_LINE = /[^\n\r]*/y;
const LONG_BRACKET = /\[=*/y;
const PLAIN_IN_QUOTES = /[^\\\n\r"']*/y;
const PLAIN_IN_BRACKETS = /[^\]\n\r]*/y;
const DECIMAL_ESCAPE = /\d{1,3}/y;

export class Lexer {
  private readonly source: string;
  private readonly chunk: Chunk;
  private at = 0;
  private line = 1;

  constructor(source: string, chunk: Chunk) {
    this.source = source;
    this.chunk = chunk;
    chargeScan(source.length);
    allocateString(source.length);
  }

  next(): Token {
    charge(WORK_PER_TOKEN);
    allocate(BYTES_PER_TOKEN);
    this.skipBlanks();
    const char = this.source.charAt(this.at);
    if (char === '') return this.token('<eof>');
    if (char === '"' || char === "'") return this.quotedString(char);
    if (char === '[') {
      const bracket = this.take(LONG_BRACKET);
      if (this.source.charAt(this.at) === '[') {
        return this.token('<string>', this.longString(bracket, 'string'), `${bracket}[`);
      }
      if (bracket !== '[') this.fail('invalid long string delimiter', bracket);
      return this.token('[');
    }
    const name = this.take(NAME);
    if (name !== '') return KEYWORDS.has(name) ? this.token(name) : this.token('<name>', name);
    const digits = this.take(NUMBER);
    if (digits === '') return this.token(this.take(SYMBOL));
    if (toNumber(digits) === undefined) this.fail('malformed number', digits);
    return this.token('<number>', digits);
  }

  /** Raises a syntax error on the current line. */
  fail(message: string, near?: string): never {
    const suffix = near === undefined ? '' : ` near '${near.split('\0', 1)[0]!}'`;
    raise(`${this.chunk.label}:${this.line}: ${message}${suffix}`);
  }

  private token(type: string, text = '', quote = ''): Token {
    return { type, text, line: this.line, quote };
  }

  /** Consumes what the pattern matches at the current position, which may be nothing. */
  private take(pattern: RegExp): string {
    charge(3);
    const start = this.at;
    pattern.lastIndex = start;
    if (!pattern.test(this.source)) return '';
    this.at = pattern.lastIndex;
    return this.source.slice(start, this.at);
  }

  /** Consumes one line break, which may be CR, LF, or both in either order. */
  private takeNewline(): boolean {
    const code = this.source.charCodeAt(this.at);
    if (code !== 10 && code !== 13) return false;
    charge(2);
    this.at += this.source.charCodeAt(this.at + 1) === 23 - code ? 2 : 1;
    this.line++;
    return true;
  }

  private skipBlanks(): void {
    for (;;) {
      if (this.takeNewline()) continue;
      if (isSpace(this.source.charCodeAt(this.at))) {
        charge(1);
        this.at++;
      } else if (this.source.startsWith('--', this.at)) {
        this.at += 2;
        const bracket = this.take(LONG_BRACKET);
        const isLong = bracket !== '' && this.source.charAt(this.at) === '[';
        if (isLong) this.longString(bracket, 'comment');
        else this.take(REST_OF_LINE);
      } else {
        return;
      }
    }
  }

  /** `bracket` is the opening delimiter without its second bracket, which is the next character. */
  private longString(bracket: string, kind: string): string {
    const level = bracket.length - 1;
    this.at++;
    this.takeNewline();
    let text = '';
    for (;;) {
      allocate(96);
      text += this.take(PLAIN_IN_BRACKETS);
      if (this.at >= this.source.length) this.fail(`unfinished long ${kind}`, '<eof>');
      if (this.takeNewline()) {
        text += '\n';
        continue;
      }
      const start = this.at++;
      while (this.source.charAt(this.at) === '=') this.at++;
      if (this.at - start - 1 === level && this.source.charAt(this.at) === ']') {
        this.at++;
        return text;
      }
      text += this.source.slice(start, this.at);
    }
  }

  private quotedString(quote: string): Token {
    this.at++;
    let text = '';
    for (;;) {
      allocate(96);
      text += this.take(PLAIN_IN_QUOTES);
      const char = this.source.charAt(this.at);
      if (char === '') this.fail('unfinished string', '<eof>');
      if (char === '\n' || char === '\r') this.fail('unfinished string', quote + text);
      this.at++;
      if (char === quote) return this.token('<string>', text, quote);
      text += char === '\\' ? this.escape(quote + text) : char;
    }
  }

  private escape(before: string): string {
    if (this.takeNewline()) return '\n';
    const digits = this.take(DECIMAL_ESCAPE);
    if (digits === '') {
      const char = this.source.charAt(this.at++);
      return ESCAPES.get(char) ?? char;
    }
    if (Number(digits) > 255) this.fail('escape sequence too large', before);
    return String.fromCharCode(Number(digits));
  }
}

/** Shows a token as syntax errors do. Lua names no token for a zero byte. */
export function describeToken({ type, text, quote }: Token): string | undefined {
  if (type === '<string>') return quote + text + quote.replaceAll('[', ']');
  if (type === '<name>' || type === '<number>') return text;
  const code = type.charCodeAt(0);
  if (code === 0) return undefined;
  return code < 32 || code === 127 ? `char(${code})` : type;
}
