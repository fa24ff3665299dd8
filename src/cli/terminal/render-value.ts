/**
 * Renders values as text and as JSON.
 *
 * `writeValue` sends bytes unchanged to a pipe or a file. A terminal receives neither raw bytes nor
 * control characters, which could rewrite the screen. In JSON, a u64 is a string and bytes are
 * base64.
 */

import type { VersionedValue, Value } from '../../core/store/kv/model/value.ts';
import { escapeControls, printable } from '../../core/base/text.ts';
import type { JsonObject, Output } from './output.ts';

/**
 * Tells a stored value from the other fields of an operation. It tests the kind itself, because a
 * write's condition also has `kind` and `value`.
 */
export function isValue(field: unknown): field is Value {
  if (typeof field !== 'object' || field === null || !('kind' in field)) return false;
  return field.kind === 'u64' || field.kind === 'text' || field.kind === 'bytes';
}

export function valueToJson(value: Value): JsonObject {
  switch (value.kind) {
    case 'u64':
      return { kind: 'u64', value: value.value.toString() };
    case 'text':
      return { kind: 'text', value: value.value };
    case 'bytes':
      return { kind: 'bytes', value: Buffer.from(value.value).toString('base64') };
  }
}

export function versionedToJson(found: VersionedValue): JsonObject {
  return { ...valueToJson(found.value), version: found.version };
}

/** Formats a value on one line, for a list or a message. */
export function valueToLine(value: Value): string {
  switch (value.kind) {
    case 'u64':
      return value.value.toString();
    case 'text':
      return escapeControls(JSON.stringify(value.value));
    case 'bytes':
      return `base64:${Buffer.from(value.value).toString('base64')}`;
  }
}

/** Prints only the value, as `get` does. */
export function writeValue(output: Output, value: Value): void {
  if (value.kind === 'u64') output.line(value.value.toString());
  else if (value.kind === 'text') {
    output.line(output.isTerminal ? printable(value.value) : value.value);
  } else if (output.isTerminal) {
    output.line(Buffer.from(value.value).toString('base64'));
    output.note(`${value.value.length} bytes, shown as base64; a pipe or a file gets the bytes`);
  } else output.bytes(value.value);
}

/** A key on one line. A leading U+FEFF is escaped because readers drop it as a byte-order mark. */
export function scanKey(key: string): string {
  return printable(key)
    .replaceAll('\t', '\\t')
    .replaceAll('\n', '\\n')
    .replace(/^\uFEFF/, '\\ufeff');
}

/** One item of a scan: key and value, separated by a tab. */
export function scanLine(item: VersionedValue & { readonly key: string }, isKeysOnly: boolean) {
  const key = scanKey(item.key);
  return isKeysOnly ? key : `${key}\t${valueToLine(item.value)}`;
}

export function itemToJson(item: VersionedValue & { readonly key: string }, isKeysOnly: boolean) {
  const { key, version } = item;
  return isKeysOnly ? { key, version } : { key, value: versionedToJson(item) };
}
