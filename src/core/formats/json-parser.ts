/**
 * Parses a stream of JSON documents without rounding a number and without holding a whole document.
 *
 * The outermost array or object of each document is streamed: its items are delivered one by one.
 * Trailing commas are accepted, and a line that begins with `#` or `/` is skipped as a comment.
 */

import { TextDecoder } from 'node:util';
import { Tokenizer, TokenizerError, TokenType } from '@streamparser/json';

import { FormatError, MAX_RECORD_LENGTH, quoted } from './record.js';

/** `text` is the compact JSON text, with numbers exactly as they were written. */
export type JsonNode = { readonly text: string; readonly line: number } & (
  | { readonly kind: 'string'; readonly value: string }
  | { readonly kind: 'number' | 'literal' }
  | { readonly kind: 'array' | 'object'; readonly members: readonly JsonMember[] }
);

/** The items of an array have the empty name. */
export interface JsonMember {
  readonly name: string;
  readonly node: JsonNode;
}

export interface JsonHandler {
  beginDocument(kind: 'array' | 'object', line: number): void;
  /** Whether an array in this member of the outermost object is streamed too. */
  isStreamed(name: string): boolean;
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

  constructor(handler: JsonHandler) {
    this.#handler = handler;
    this.#tokenizer.onToken = ({ token, value }) => this.#onToken(token, value);
  }

  write(text: string): void {
    for (const piece of text.split(/(?<=\n)/)) {
      if (this.#place === 'lineStart' && piece.trim() !== '') {
        this.#place = /^\s*[#/]/.test(piece) ? 'comment' : 'content';
      }
      if (this.#place === 'content') this.#tokenize(piece);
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
    this.#tokenize('\n');
  }

  #tokenize(piece: string): void {
    this.#heldLength += piece.length;
    try {
      this.#tokenizer.write(piece);
    } catch (error) {
      if (!(error instanceof TokenizerError)) throw error;
      const found = /^Unexpected "(.)"/s.exec(error.message)?.[1];
      throw this.#unexpected(found === undefined || found > '~' ? 'character' : quoted(found));
    }
    if (this.#heldLength > MAX_RECORD_LENGTH) {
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
    else if (typeof value === 'string') {
      this.#add({ kind: 'string', value, text: JSON.stringify(value), line });
    } else if (token === TokenType.NUMBER) {
      this.#add({ kind: 'number', text: this.#tokenizer.numberText, line });
    } else this.#add({ kind: 'literal', text: String(value), line });
  }

  #open(kind: Frame['kind']): void {
    const [outer] = this.#frames;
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
    if (frame?.kind !== kind || ![afterComma, 'comma'].includes(frame.expects)) {
      throw this.#unexpected(`end of an ${kind}`);
    }
    const { members, line } = frame;
    const outer = this.#frames.at(-1);
    if (outer === undefined) this.#handler.endDocument();
    else if (members === undefined) outer.expects = 'comma';
    else {
      const texts = members.map(({ name, node }) => {
        return kind === 'array' ? node.text : `${JSON.stringify(name)}:${node.text}`;
      });
      const text = kind === 'array' ? `[${texts.join(',')}]` : `{${texts.join(',')}}`;
      this.#add({ kind, members, text, line });
    }
  }

  #add(node: JsonNode): void {
    const frame = this.#frames.at(-1);
    if (frame === undefined) throw this.#unexpected('value outside an object or an array');
    frame.expects = 'comma';
    if (frame.members !== undefined) {
      frame.members.push({ name: frame.name, node });
      return;
    }
    this.#heldLength = 0;
    if (frame.kind === 'array') this.#handler.item(node);
    else this.#handler.member({ name: frame.name, node });
  }

  #unexpected(what: string): FormatError {
    return new FormatError(this.#line, `this is not valid JSON: unexpected ${what}`);
  }
}
