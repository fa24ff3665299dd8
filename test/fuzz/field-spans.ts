/**
 * The positions of an encoding's fields, so that a mutation knows what it changes.
 *
 * They are found by watching the real decoder read a valid body. New wire fields are therefore
 * covered without a second description, which could be wrong or outdated.
 */

import { ByteReader } from '../../src/core/base/codec/byte-reader.ts';
import type { Decoded } from '../../src/core/store/wire/index.ts';

export type FieldKind = 'u8' | 'uint' | 'fixed' | 'text';

export interface Field {
  readonly kind: FieldKind;
  readonly from: number;
  readonly to: number;
}

type Method = (this: ByteReader, ...args: never[]) => unknown;

const WATCHED: Readonly<Record<string, FieldKind>> = {
  u8: 'u8',
  uint: 'uint',
  u64: 'fixed',
  fixedBytes: 'fixed',
  skip: 'fixed',
  text: 'text',
};

/** The fields of `body`, in order. `decode` must accept the body. */
export function fieldsOf(
  body: Uint8Array,
  decode: (body: Uint8Array) => Decoded<unknown>,
): Field[] {
  const fields: Field[] = [];
  const prototype = ByteReader.prototype as unknown as Record<string, Method>;
  const originals = Object.keys(WATCHED).map((name) => [name, prototype[name]!] as const);
  for (const [name, original] of originals) {
    prototype[name] = function (...args) {
      const before = this.offset;
      const inner = fields.length;
      const result = original.apply(this, args);
      note(fields, { kind: WATCHED[name]!, from: before, to: this.offset }, inner);
      return result;
    };
  }
  try {
    const decoded = decode(body);
    if (!decoded.ok) throw new Error(`not a valid body: ${decoded.error.reason}`);
    return fields;
  } finally {
    for (const [name, original] of originals) prototype[name] = original;
  }
}

/** A number counts as one field, not one per byte. A string is its length and its content. */
function note(fields: Field[], field: Field, inner: number): void {
  if (field.kind === 'text') {
    const length = fields.at(-1);
    if (length !== undefined) fields.push({ ...field, from: length.to });
    return;
  }
  fields.length = inner;
  fields.push(field);
}
