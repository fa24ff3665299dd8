/**
 * Encodes and decodes keys and values. Both directions reject what exceeds the limits (R5); only
 * `writeCheckedValue` trusts its input.
 *
 * Encoding, with `|` between consecutive fields:
 *
 *     value:     1 | u64            a number, eight bytes
 *                2 | length | UTF-8 a string
 *                3 | length | bytes
 *     versioned: version | value
 */

import type { EncodedValue, VersionedValue, Value } from './value.ts';
import { checkKey, checkKeys, checkValue, refuse } from './validate.ts';
import { MAX_KEY_BYTES, MAX_KEYS_PER_DELETE, MAX_VALUE_BYTES } from '../../../base/limits.ts';
import type { ByteReader } from '../../../base/codec/byte-reader.ts';
import type { ByteWriter } from '../../../base/codec/byte-writer.ts';
import { DecodeFailure, notKnown } from '../../../base/codec/decode-failure.ts';
import type { Field } from '../../../base/codec/fields.ts';

export const VALUE_KIND = { u64: 1, text: 2, bytes: 3 } as const satisfies Record<
  Value['kind'],
  number
>;

export function writeKey(writer: ByteWriter, key: string): void {
  refuse(checkKey(key));
  writer.text(key);
}

export function readKey(reader: ByteReader): string {
  const key = reader.text(MAX_KEY_BYTES, 'key');
  if (key === '') throw new DecodeFailure('an empty key');
  return key;
}

export const keyField: Field<string> = { write: writeKey, read: readKey };

export function writeKeys(writer: ByteWriter, keys: readonly string[]): void {
  refuse(checkKeys(keys));
  writer.uint(keys.length);
  for (const key of keys) writer.text(key);
}

export function readKeys(reader: ByteReader): readonly string[] {
  const count = reader.uintUpTo(MAX_KEYS_PER_DELETE, 'key count');
  if (count === 0) throw new DecodeFailure('no keys');
  return Array.from({ length: count }, () => readKey(reader));
}

export function writeValue(writer: ByteWriter, value: Value): void {
  refuse(checkValue(value));
  writeCheckedValue(writer, value);
}

/** Writes a value without validating it. The value must have been decoded or checked before. */
export function writeCheckedValue(writer: ByteWriter, value: Value): void {
  writer.u8(VALUE_KIND[value.kind]);
  switch (value.kind) {
    case 'u64':
      writer.u64(value.value);
      return;
    case 'text':
      writer.text(value.value);
      return;
    case 'bytes':
      writer.bytes(value.value);
      return;
  }
}

/** Writes the same bytes as `writeValue`, for a value that is already encoded. */
export function writeEncodedValue(writer: ByteWriter, { kind, bytes }: EncodedValue): void {
  writer.u8(VALUE_KIND[kind]);
  writer.bytes(bytes);
}

export function readValue(reader: ByteReader): Value {
  const kind = reader.u8();
  switch (kind) {
    case VALUE_KIND.u64:
      return { kind: 'u64', value: reader.u64() };
    case VALUE_KIND.text:
      return { kind: 'text', value: reader.text(MAX_VALUE_BYTES, 'text') };
    case VALUE_KIND.bytes:
      return { kind: 'bytes', value: reader.bytes(MAX_VALUE_BYTES, 'value') };
    default:
      throw notKnown(`value kind ${kind}`);
  }
}

export function writeVersioned(writer: ByteWriter, versioned: VersionedValue): void {
  writer.uint(versioned.version);
  writeValue(writer, versioned.value);
}

export function readVersioned(reader: ByteReader): VersionedValue {
  const version = reader.uint();
  return { value: readValue(reader), version };
}

export function writeOptionalVersioned(
  writer: ByteWriter,
  versioned: VersionedValue | undefined,
): void {
  writer.bool(versioned !== undefined);
  if (versioned !== undefined) writeVersioned(writer, versioned);
}

export function readOptionalVersioned(reader: ByteReader): VersionedValue | undefined {
  return reader.bool() ? readVersioned(reader) : undefined;
}
