/**
 * Validators for untrusted JSON. A missing, mistyped or unknown field is an error.
 *
 * Unknown fields are rejected because a misspelt "return" would otherwise silently turn a completed
 * operation into one with an unknown outcome.
 */

import { bytesOfHex } from '../../../core/base/bytes.ts';
import type { Value } from '../../../core/store/kv/model/value.ts';

const MAX_NUMBER = 2n ** 64n - 1n;

export type JsonFields = Readonly<Record<string, unknown>>;

/** Internal to the checker: the parser catches it and reports the line. */
export class MalformedHistoryError extends Error {
  override readonly name = 'MalformedHistoryError';
}

export function refuse(reason: string): never {
  throw new MalformedHistoryError(reason);
}

/** Returns the object after checking that it has only `known` fields. */
export function fieldsOf(json: unknown, what: string, known: readonly string[]): JsonFields {
  if (typeof json !== 'object' || json === null || Array.isArray(json)) {
    refuse(`${what} is not a JSON object`);
  }
  const unknown = Object.keys(json).find((name) => !known.includes(name));
  if (unknown !== undefined) {
    refuse(`${what} has an unknown field ${JSON.stringify(unknown)}; known: ${known.join(', ')}`);
  }
  return json as JsonFields;
}

export function textOf(json: unknown, what: string): string {
  return typeof json === 'string' ? json : refuse(`${what} is not a text`);
}

export function booleanOf(json: unknown, what: string): boolean {
  return typeof json === 'boolean' ? json : refuse(`${what} is neither true nor false`);
}

export function timeOf(json: unknown, what: string): number {
  return typeof json === 'number' && Number.isFinite(json)
    ? json
    : refuse(`${what} is not a number`);
}

export function wholeNumberOf(json: unknown, what: string): number {
  return Number.isSafeInteger(json) ? (json as number) : refuse(`${what} is not a whole number`);
}

/** Parses a decimal string, because JSON numbers cannot hold 64-bit integers exactly. */
export function bigintOf(json: unknown, what: string): bigint {
  const text = textOf(json, what);
  return /^-?[0-9]{1,20}$/.test(text) ? BigInt(text) : refuse(`${what} is not a decimal number`);
}

export function valueOf(json: unknown, what: string): Value {
  const fields = fieldsOf(json, what, ['kind', 'value']);
  const text = textOf(fields.value, `${what}.value`);
  switch (fields.kind) {
    case 'u64': {
      const value = bigintOf(text, `${what}.value`);
      if (value < 0n || value > MAX_NUMBER) refuse(`${what}.value is not a number of 64 bits`);
      return { kind: 'u64', value };
    }
    case 'text':
      return { kind: 'text', value: text };
    case 'bytes':
      if (!/^(?:[0-9a-f]{2})*$/.test(text)) refuse(`${what}.value is not hex`);
      return { kind: 'bytes', value: bytesOfHex(text) };
    default:
      return refuse(`${what}.kind is not one of u64, text, bytes`);
  }
}
