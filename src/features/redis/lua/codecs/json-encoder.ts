/** Encodes Lua values as `cjson` does. */

import { charge, chargeScan } from '../runtime/meter.ts';
import { formatNumber } from '../runtime/numbers.ts';
import { fail, occupy } from '../runtime/stack.ts';
import { StringBuilder } from '../runtime/strings.ts';
import { LuaFunction, LuaTable, typeName, type Value } from '../runtime/values.ts';

export interface EncoderSettings {
  maxDepth: number;
  precision: number;
  /** `off` rejects NaN and the infinities, `on` writes them, and `null` writes null for them. */
  invalidNumbers: string;
  /** `on` writes a list that is too sparse as an object, and `off` rejects it. */
  convertSparse: string;
  /** A list is too sparse if its highest index exceeds both `sparseSafe` and its count times this. */
  sparseRatio: number;
  sparseSafe: number;
}

const FRAMES_PER_LEVEL = 3;

const ESCAPES = Array.from({ length: 256 }, (_, byte): string | undefined => {
  if (byte === 47) return '\\/';
  if (byte === 127) return '\\u007f';
  const escaped = JSON.stringify(String.fromCharCode(byte)).slice(1, -1);
  return escaped.length > 1 ? escaped : undefined;
});

export function encodeJson(value: Value, settings: EncoderSettings): string {
  const encoder = new Encoder(settings);
  encoder.value(value, 1);
  return encoder.output.finish();
}

class Encoder {
  private readonly settings: EncoderSettings;
  readonly output = new StringBuilder();

  constructor(settings: EncoderSettings) {
    this.settings = settings;
  }

  value(value: Value, depth: number): void {
    if (typeof value === 'string') this.string(value);
    else if (typeof value === 'number') this.output.add(this.number(value));
    else if (typeof value === 'boolean') this.output.add(String(value));
    else if (value instanceof LuaTable) this.table(value, depth);
    else if (value instanceof LuaFunction) failToEncode(value, 'type not supported');
    else this.output.add('null');
  }

  private string(text: string): void {
    const { output } = this;
    chargeScan(text.length);
    output.add('"');
    let start = 0;
    for (let at = 0; at < text.length; at++) {
      const escape = ESCAPES[text.charCodeAt(at)];
      if (escape === undefined) continue;
      if (at > start) output.add(text.slice(start, at));
      output.add(escape);
      start = at + 1;
    }
    output.add(text.slice(start));
    output.add('"');
  }

  private number(value: number): string {
    const { invalidNumbers, precision } = this.settings;
    if (Number.isFinite(value) || invalidNumbers === 'on') return formatNumber(value, precision);
    return invalidNumbers === 'null' ? 'null' : failToEncode(value, 'must not be NaN or Inf');
  }

  private table(table: LuaTable, depth: number): void {
    const { output } = this;
    if (depth > this.settings.maxDepth) fail(`Cannot serialise, excessive nesting (${depth})`);
    occupy(FRAMES_PER_LEVEL);
    const length = this.listLength(table);
    if (length > 0) {
      for (let i = 1; i <= length; i++) {
        output.add(i === 1 ? '[' : ',');
        this.value(table.get(i), depth + 1);
      }
      output.add(']');
    } else {
      let separator = '{';
      for (let at = table.nextPosition(0); at >= 0; at = table.nextPosition(at + 1)) {
        output.add(separator);
        separator = ',';
        this.key(table.keyAt(at));
        this.value(table.valueAt(at), depth + 1);
      }
      output.add(separator === '{' ? '{}' : '}');
    }
    occupy(-FRAMES_PER_LEVEL);
  }

  private key(key: Value): void {
    if (typeof key === 'string') this.string(key);
    else if (typeof key === 'number') this.string(this.number(key));
    else failToEncode(key, 'table key must be a number or string');
    this.output.add(':');
  }

  /** Returns 0 for a table that is written as an object. */
  private listLength(table: LuaTable): number {
    const { convertSparse, sparseRatio, sparseSafe } = this.settings;
    charge(2);
    let count = 0;
    let max = 0;
    for (let at = table.nextPosition(0); at >= 0; at = table.nextPosition(at + 1)) {
      const key = table.keyAt(at);
      if (typeof key !== 'number' || key < 1 || Math.floor(key) !== key) return 0;
      max = Math.max(max, key);
      count++;
    }
    // The original library keeps the index in 32 bits, so a timestamp as a key gives an object.
    if (max >= 2 ** 31) return 0;
    if (sparseRatio === 0 || max <= count * sparseRatio || max <= sparseSafe) return max;
    return convertSparse === 'on' ? 0 : failToEncode(table, 'excessively sparse array');
  }
}

function failToEncode(value: Value, reason: string): never {
  fail(`Cannot serialise ${typeName(value)}: ${reason}`);
}
