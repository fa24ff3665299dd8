/**
 * Parses a stream of JSON documents without rounding a number and without holding a whole document.
 *
 * The outermost array or object of each document is streamed: its items are delivered one by one.
 * Trailing commas are accepted, and a line that begins with `#` or `/` is skipped as a comment.
 */

import { TextDecoder } from 'node:util';
import { Tokenizer, TokenizerError, TokenType } from '@streamparser/json';

import { unexpectedCharacterIn } from '../../../core/base/error-texts.ts';
import { FormatError, MAX_RECORD_LENGTH, quoted } from './record.ts';

/** `text` is the compact JSON text, with numbers exactly as they were written. */
export type JsonNode = { readonly text: string; readonly line: number } & (
  | { readonly kind: 'string'; readonly value: string }
  | { readonly kind: 'number' | 'literal' }
  | { readonly kind: 'array' | 'object'; readonly members: readonly JsonMember[] }
);

/** The items of an array have the empty name. */
export interface JsonMember {
  readonly name: string;
  /** A reader looks many fields up in each record, and matches them in any letter case. */
  readonly lowerName: string;
  readonly node: JsonNode;
}

export interface JsonHandler {
  beginDocument(kind: 'array' | 'object', line: number): void;
  /** Whether an array in this member of the outermost object is streamed too. */
  isStreamed(name: string): boolean;
  /**
   * The limit on the length of the next member or item. `members` are those that an item has so far,
   * and undefined within an outermost object.
   */
  maxLength(members: readonly JsonMember[] | undefined): number;
  member(member: JsonMember): void;
  item(node: JsonNode): void;
  endDocument(): void;
}

interface Frame {
  readonly kind: 'array' | 'object';
  readonly line: number;
  /** Undefined if the members are streamed. */
  readonly members: JsonMember[] | undefined;
  name: string;
  expects: 'name' | 'colon' | 'value' | 'comma';
}

const MAX_DEPTH = 1_000;
/** A value needs much more memory than its text, so a long record must not consist of tiny ones. */
const MAX_HELD_VALUES = MAX_RECORD_LENGTH / 2;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;

/** Most callers never read `text`, which would be another copy of a large value. */
class StringNode {
  readonly kind = 'string';
  readonly value: string;
  readonly line: number;

  constructor(value: string, line: number) {
    this.value = value;
    this.line = line;
  }

  get text(): string {
    return JSON.stringify(this.value);
  }
}

class ContainerNode {
  readonly kind: Frame['kind'];
  readonly members: readonly JsonMember[];
  readonly line: number;

  constructor(kind: Frame['kind'], members: readonly JsonMember[], line: number) {
    this.kind = kind;
    this.members = members;
    this.line = line;
  }

  get text(): string {
    if (this.kind === 'array') return `[${this.members.map(({ node }) => node.text).join(',')}]`;
    const texts = this.members.map(({ name, node }) => `${JSON.stringify(name)}:${node.text}`);
    return `{${texts.join(',')}}`;
  }
}

class ExactTokenizer extends Tokenizer {
  numberText = '';

  constructor() {
    super();
    // The tokenizer's own decoder takes U+FEFF inside a string for a byte-order mark, and drops it.
    const { bufferedString } = this as unknown as { bufferedString: { decoder: TextDecoder } };
    bufferedString.decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
  }

  protected override parseNumber(text: string): number {
    this.numberText = text;
    return 0;
  }
}

/** Throws FormatError. */
export class JsonParser {
  readonly #handler: JsonHandler;
  readonly #tokenizer = new ExactTokenizer();
  readonly #frames: Frame[] = [];
  #line = 1;
  #place: 'lineStart' | 'content' | 'comment' = 'lineStart';
  #heldLength = 0;
  #heldValueCount = 0;
  #string: SpanningString | undefined;

  constructor(handler: JsonHandler) {
    this.#handler = handler;
    this.#tokenizer.onToken = ({ token, value }) => this.#onToken(token, value);
  }

  write(text: string): void {
    for (let at = 0; at < text.length;) {
      const piece = text.slice(at, text.indexOf('\n', at) + 1 || text.length);
      at += piece.length;
      if (this.#place === 'lineStart' && piece.trim() !== '') {
        this.#place = /^\s*[#/]/.test(piece) ? 'comment' : 'content';
      }
      if (this.#place === 'content') this.#read(piece);
      if (!piece.endsWith('\n')) continue;
      this.#line += 1;
      this.#place = 'lineStart';
    }
  }

  end(): void {
    const open = this.#frames.at(-1);
    if (open !== undefined) {
      const message = `the file ends inside the JSON ${open.kind} that begins here`;
      throw new FormatError(open.line, message, 'Check that the file was copied completely.');
    }
    this.#read('\n');
  }

  /** Takes a part of one line. The tokenizer gets only the strings that lie within the part. */
  #read(piece: string): void {
    const rest = this.#string === undefined ? piece : this.#continueString(this.#string, piece);
    if (rest === undefined) return;
    const quoteAt = rest.endsWith('\n') ? -1 : findOpenQuote(rest);
    if (quoteAt === -1) {
      this.#tokenize(rest);
      return;
    }
    // The blank ends a number that the tokenizer may still be reading.
    this.#tokenize(`${rest.slice(0, quoteAt)} `);
    this.#string = new SpanningString();
    this.#continueString(this.#string, rest.slice(quoteAt + 1));
  }

  /** Returns the text after the string, or undefined if the string continues. */
  #continueString(string: SpanningString, piece: string): string | undefined {
    const { length } = string.value;
    let rest: string | undefined;
    try {
      rest = string.write(piece);
    } catch {
      throw this.#unexpected('line break, control character or escape in a string');
    }
    this.#heldLength += string.value.length - length;
    this.#checkSize();
    if (rest === undefined) return undefined;
    this.#string = undefined;
    this.#onToken(TokenType.STRING, string.value);
    return rest;
  }

  #tokenize(piece: string): void {
    this.#heldLength += piece.length;
    try {
      // The tokenizer would allocate a buffer for each string, whereas this one comes from Node's pool.
      this.#tokenizer.write(Buffer.from(piece));
    } catch (error) {
      if (!(error instanceof TokenizerError)) throw error;
      const found = unexpectedCharacterIn(error.message);
      throw this.#unexpected(found === undefined || found > '~' ? 'character' : quoted(found));
    }
    this.#checkSize();
  }

  #checkSize(): void {
    if (this.#heldLength <= MAX_RECORD_LENGTH) return;
    const [outer, item] = this.#frames;
    const members = outer?.kind === 'array' ? (item?.members ?? []) : undefined;
    if (
      this.#heldLength > this.#handler.maxLength(members) ||
      this.#heldValueCount > MAX_HELD_VALUES
    ) {
      throw new FormatError(this.#line, 'a JSON value is too large to be stored under one key');
    }
  }

  #onToken(token: TokenType, value: unknown): void {
    const frame = this.#frames.at(-1);
    const line = this.#line;
    if (token === TokenType.RIGHT_BRACE) this.#close('object', 'name');
    else if (token === TokenType.RIGHT_BRACKET) this.#close('array', 'value');
    else if (token === TokenType.COMMA) {
      // Between documents, a comma is harmless.
      if (frame === undefined) return;
      if (frame.expects !== 'comma') throw this.#unexpected('comma');
      frame.expects = frame.kind === 'object' ? 'name' : 'value';
    } else if (token === TokenType.COLON) {
      if (frame?.expects !== 'colon') throw this.#unexpected('colon');
      frame.expects = 'value';
    } else if (
      frame?.expects === 'name' &&
      typeof value === 'string' &&
      token === TokenType.STRING
    ) {
      frame.name = value;
      frame.expects = 'colon';
    } else if (frame !== undefined && frame.expects !== 'value') {
      throw this.#unexpected(`value where a ${frame.expects} belongs`);
    } else if (token === TokenType.LEFT_BRACE) this.#open('object');
    else if (token === TokenType.LEFT_BRACKET) this.#open('array');
    else if (typeof value === 'string') this.#add(new StringNode(value, line));
    else if (token === TokenType.NUMBER) {
      this.#add({ kind: 'number', text: this.#tokenizer.numberText, line });
    } else this.#add({ kind: 'literal', text: String(value), line });
  }

  #open(kind: Frame['kind']): void {
    const outer = this.#frames[0];
    const depth = this.#frames.length;
    if (depth >= MAX_DEPTH) throw new FormatError(this.#line, 'the JSON is nested too deeply');
    if (outer === undefined) this.#handler.beginDocument(kind, this.#line);
    const isList = depth === 1 && kind === 'array' && outer?.kind === 'object';
    const isStreamed = outer === undefined || (isList && this.#handler.isStreamed(outer.name));
    this.#frames.push({
      kind,
      line: this.#line,
      members: isStreamed ? undefined : [],
      name: '',
      expects: kind === 'object' ? 'name' : 'value',
    });
  }

  #close(kind: Frame['kind'], afterComma: Frame['expects']): void {
    const frame = this.#frames.pop();
    if (frame?.kind !== kind || (frame.expects !== afterComma && frame.expects !== 'comma')) {
      throw this.#unexpected(`end of an ${kind}`);
    }
    const { members, line } = frame;
    const outer = this.#frames.at(-1);
    if (outer === undefined) this.#handler.endDocument();
    else if (members === undefined) outer.expects = 'comma';
    else this.#add(new ContainerNode(kind, members, line));
  }

  #add(node: JsonNode): void {
    const frame = this.#frames.at(-1);
    if (frame === undefined) throw this.#unexpected('value outside an object or an array');
    frame.expects = 'comma';
    const member = { name: frame.name, lowerName: frame.name.toLowerCase(), node };
    if (frame.members !== undefined) {
      frame.members.push(member);
      this.#heldValueCount += 1;
      return;
    }
    this.#heldLength = 0;
    this.#heldValueCount = 0;
    if (frame.kind === 'array') this.#handler.item(node);
    else this.#handler.member(member);
  }

  #unexpected(what: string): FormatError {
    return new FormatError(this.#line, `this is not valid JSON: unexpected ${what}`);
  }
}

/**
 * Decodes a JSON string that spans several chunks of the input. The tokenizer keeps an object for
 * every escape, so it would need minutes and gigabytes for the largest Redis values.
 */
class SpanningString {
  /** The decoded text so far. */
  value = '';
  /** The beginning of an escape that the previous chunk has cut off. */
  #escape = '';

  /**
   * Returns the text after the closing quote, or undefined if the string continues. Throws
   * `SyntaxError`.
   */
  write(chunk: string): string | undefined {
    const text = this.#escape + chunk;
    const special = text.search(/["\\]/);
    const end = special === -1 ? text.length : endOfContent(text, special);
    this.value += JSON.parse(`"${text.slice(0, end)}"`) as string;
    if (text.charCodeAt(end) === QUOTE) return text.slice(end + 1);
    this.#escape = text.slice(end);
    return undefined;
  }
}

/** Returns the position of a quote that nothing closes, or -1. `text` begins outside a string. */
function findOpenQuote(text: string): number {
  for (let at = text.indexOf('"'); at !== -1;) {
    const end = endOfContent(text, at + 1);
    if (text.charCodeAt(end) !== QUOTE) return at;
    at = text.indexOf('"', end + 1);
  }
  return -1;
}

/** Returns the position of the closing quote, of an incomplete escape, or of the end of the text. */
function endOfContent(text: string, from: number): number {
  let at = from;
  while (at < text.length) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) break;
    const length = code === BACKSLASH ? (text[at + 1] === 'u' ? 6 : 2) : 1;
    if (at + length > text.length) break;
    at += length;
  }
  return at;
}
