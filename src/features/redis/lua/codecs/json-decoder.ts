/** Decodes JSON as `cjson` does: strings stay bytes, and numbers may have any form that C reads. */

import { charge, chargeScan } from '../runtime/meter.ts';
import { scanNumber } from '../runtime/numbers.ts';
import { fail, occupy } from '../runtime/stack.ts';
import { StringBuilder, stringOfBytes, substring } from '../runtime/strings.ts';
import { LuaTable, NULL_POINTER, type Value } from '../runtime/values.ts';

export interface DecoderSettings {
  maxDepth: number;
  /** `on` accepts hexadecimal numbers, leading zeros, a plus sign, NaN and the infinities. */
  invalidNumbers: string;
}

const FRAMES_PER_LEVEL = 3;

/** Tokens have the names that error messages give them. An invalid token's name is its fault. */
const PUNCTUATION = new Map([
  ['{', 'T_OBJ_BEGIN'],
  ['}', 'T_OBJ_END'],
  ['[', 'T_ARR_BEGIN'],
  [']', 'T_ARR_END'],
  [':', 'T_COLON'],
  [',', 'T_COMMA'],
  ['', 'T_END'],
  ['\0', 'T_END'],
]);
const LITERALS = [
  ['true', 'T_BOOLEAN', true],
  ['false', 'T_BOOLEAN', false],
  ['null', 'T_NULL', NULL_POINTER],
] as const;
const ESCAPES = new Map(
  Object.entries({ '"': '"', '\\': '\\', '/': '/', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t' }),
);
const INVALID_NUMBER = /\+|-?(?:0[\dx]|inf|nan)/iy;
const UNICODE_ESCAPE =
  /\\u(?:([Dd][89ABab][\dA-Fa-f]{2})\\u([Dd][C-Fc-f][\dA-Fa-f]{2})|(?![Dd][89A-Fa-f])([\dA-Fa-f]{4}))/y;

export function decodeJson(text: string, settings: DecoderSettings): Value {
  if (text.length >= 2 && (text.charCodeAt(0) === 0 || text.charCodeAt(1) === 0)) {
    fail('JSON parser does not support UTF-16 or UTF-32');
  }
  return new Decoder(text, settings).document();
}

class Decoder {
  private readonly text: string;
  private readonly settings: DecoderSettings;
  private at = 0;
  private token = '';
  private tokenStart = 0;
  /** The value of the current token, or undefined if it is no string, number or literal. */
  private scalar: Value;

  constructor(text: string, settings: DecoderSettings) {
    this.text = text;
    this.settings = settings;
  }

  document(): Value {
    this.advance();
    const value = this.value(1);
    if (this.advance() !== 'T_END') this.failOnToken('the end');
    return value;
  }

  /** Reads the value that starts with the current token. */
  private value(depth: number): Value {
    if (this.scalar !== undefined) return this.scalar;
    const isObject = this.token === 'T_OBJ_BEGIN';
    if (!isObject && this.token !== 'T_ARR_BEGIN') this.failOnToken('value');
    if (depth > this.settings.maxDepth) {
      fail(`Found too many nested data structures (${depth}) at character ${this.at}`);
    }
    const table = new LuaTable();
    const end = isObject ? 'T_OBJ_END' : 'T_ARR_END';
    if (this.advance() === end) return table;
    occupy(FRAMES_PER_LEVEL);
    for (let index = 1; ; index++) {
      table.set(isObject ? this.key() : index, this.value(depth + 1));
      const token = this.advance();
      if (token === end) break;
      if (token !== 'T_COMMA') this.failOnToken(`comma or ${isObject ? 'object' : 'array'} end`);
      this.advance();
    }
    occupy(-FRAMES_PER_LEVEL);
    return table;
  }

  private key(): string {
    const key = this.scalar;
    if (typeof key !== 'string') this.failOnToken('object key string');
    if (this.advance() !== 'T_COLON') this.failOnToken('colon');
    this.advance();
    return key;
  }

  private failOnToken(expected: string): never {
    fail(`Expected ${expected} but found ${this.token} at character ${this.tokenStart + 1}`);
  }

  private advance(): string {
    const { text } = this;
    let char = text.charAt(this.at);
    while (char === ' ' || char === '\n' || char === '\t' || char === '\r') {
      charge(1);
      char = text.charAt(++this.at);
    }
    charge(3);
    this.tokenStart = this.at;
    this.scalar = undefined;
    const punctuation = PUNCTUATION.get(char);
    if (punctuation !== undefined) this.at++;
    return (this.token = punctuation ?? (char === '"' ? this.string() : this.word(char)));
  }

  private word(first: string): string {
    const isNumeric = first === '-' || (first >= '0' && first <= '9');
    const isLenient = this.settings.invalidNumbers === 'on';
    if (!isNumeric) {
      charge(4);
      for (const [literal, token, value] of LITERALS) {
        if (!this.text.startsWith(literal, this.at)) continue;
        this.at += literal.length;
        this.scalar = value;
        return token;
      }
      if (!isLenient || !this.isAtInvalidNumber()) return 'invalid token';
    }
    const isAllowed = isLenient || !this.isAtInvalidNumber();
    const number = isAllowed ? scanNumber(this.text, this.at) : undefined;
    if (number === undefined) return 'invalid number';
    this.at = number.end;
    this.scalar = number.value;
    return 'T_NUMBER';
  }

  private isAtInvalidNumber(): boolean {
    charge(3);
    INVALID_NUMBER.lastIndex = this.at;
    return INVALID_NUMBER.test(this.text);
  }

  private string(): string {
    const { text } = this;
    const output = new StringBuilder();
    for (this.at++; ;) {
      const start = this.at;
      let end = start;
      let code = 0;
      for (; end < text.length; end++) {
        code = text.charCodeAt(end);
        if (code === 34 || code === 92 || code === 0) break;
      }
      chargeScan(end - start);
      this.at = end;
      if (code !== 34 && code !== 92) return this.faultInString('unexpected end of string');
      if (end > start) output.add(substring(text, start, end));
      if (code === 34) break;
      const isUnicode = text.charAt(end + 1) === 'u';
      const bytes = isUnicode ? this.unicodeEscape() : ESCAPES.get(text.charAt(end + 1));
      if (bytes === undefined) {
        return this.faultInString(`invalid ${isUnicode ? 'unicode ' : ''}escape code`);
      }
      this.at = isUnicode ? UNICODE_ESCAPE.lastIndex : end + 2;
      output.add(bytes);
    }
    this.at++;
    this.scalar = output.finish();
    return 'T_STRING';
  }

  private faultInString(fault: string): string {
    this.tokenStart = this.at;
    return fault;
  }

  /** Returns the UTF-8 bytes of one escape, or of the two escapes of a surrogate pair. */
  private unicodeEscape(): string | undefined {
    charge(12);
    UNICODE_ESCAPE.lastIndex = this.at;
    const match = UNICODE_ESCAPE.exec(this.text);
    if (match === null) return undefined;
    const [, high = '', low = '', single] = match;
    const point =
      single === undefined
        ? 0x10000 + ((parseInt(high, 16) & 0x3ff) << 10) + (parseInt(low, 16) & 0x3ff)
        : parseInt(single, 16);
    if (point < 0x80) return String.fromCharCode(point);
    const length = point < 0x800 ? 2 : point < 0x10000 ? 3 : 4;
    return stringOfBytes(length, (at) => {
      const bits = point >> (6 * (length - 1 - at));
      return at === 0 ? ((0xf00 >> length) & 255) | bits : 0x80 | (bits & 63);
    });
  }
}
