/**
 * Converts between a program's values and stored values: plain, JSON, or JSON with a schema.
 *
 * JSON is stored as a string, so that `omnikv get` can show it. A value that cannot be converted
 * causes OMNIKV_INVALID_VALUE, with the key in the message.
 */

import { TextDecoder, types } from 'node:util';

import { reasonOf } from '../../base/errors.ts';
import type { Value } from '../../store/kv/model/value.ts';
import { copyBytes } from '../arguments.ts';
import { nameOf } from './call-check.ts';
import { lossCheckOf, rejectLoss, type LossCheck } from './json-loss.ts';
import type { KvValue } from './kv.ts';
import { invalidValue } from './program-error.ts';
import type { SchemaIssue, StandardSchema } from './standard-schema.ts';

const UTF8 = new TextDecoder('utf-8', { fatal: true });

/** The methods return a promise only if a schema validates asynchronously. */
export interface ValueCodec<In, Out> {
  encode(value: In, key: string): Value | Promise<Value>;
  decode(stored: Value, key: string): Out | Promise<Out>;
  /** Absent if decoding loses nothing. `decoded` is what `decode` has returned for `stored`. */
  lossCheckOf?(stored: Value, decoded: Out): LossCheck;
}

export const plainCodec: ValueCodec<KvValue, KvValue> = {
  encode: plainValue,
  decode: (stored) => stored.value,
};

/** Parses any stored JSON, without checking that it has the type that the program expects. */
export const jsonCodec: ValueCodec<unknown, unknown> = {
  encode: (value, key) => ({ kind: 'text', value: jsonOf(value, key) }),
  decode: parsed,
  lossCheckOf: (stored, decoded) => lossCheckOf(textOf(stored), decoded),
};

/**
 * Stores the input as JSON, and validates it in the form in which it will be read back. A Date, for
 * instance, comes back as a string, so a schema that requires a Date fails before anything is sent.
 */
export function schemaCodec(schema: StandardSchema): ValueCodec<unknown, unknown> {
  const standard = schema['~standard'];
  const checked = (value: unknown, key: string): unknown => {
    const result = standard.validate(value);
    return types.isPromise(result)
      ? result.then((settled) => outputOf(settled, key))
      : outputOf(result, key);
  };
  return {
    ...jsonCodec,
    encode: (value, key) => {
      const stored: Value = { kind: 'text', value: jsonOf(value, key) };
      const output = checked(JSON.parse(stored.value), key);
      return types.isPromise(output) ? output.then(() => stored) : stored;
    },
    decode: (stored, key) => checked(parsed(stored, key), key),
  };
}

export function plainValue(value: KvValue, key: string): Value {
  switch (typeof value) {
    case 'string':
      return { kind: 'text', value };
    case 'bigint':
      return { kind: 'u64', value };
    default:
      // `instanceof` would fail under a test runner that has its own Uint8Array.
      if (types.isUint8Array(value)) return { kind: 'bytes', value: copyBytes(value) };
      throw invalidValue(
        `${JSON.stringify(key)} cannot hold ${nameOf(value)}: ${adviceFor(value)}`,
      );
  }
}

function adviceFor(value: unknown): string {
  if (typeof value === 'number') {
    return Number.isSafeInteger(value) && value >= 0
      ? `a number is a bigint: ${value}n`
      : 'a number is a bigint from 0n to 2n ** 64n - 1n; others are stored as text or JSON';
  }
  if (value === undefined || value === null) return 'delete() removes a key';
  if (types.isAnyArrayBuffer(value) || ArrayBuffer.isView(value)) return 'bytes are a Uint8Array';
  return 'kv.space(prefix, { json: true }) stores it as JSON';
}

function jsonOf(value: unknown, key: string): string {
  const name = JSON.stringify(key);
  let text: unknown;
  try {
    text = JSON.stringify(value, rejectLoss);
  } catch (error) {
    const [reason = ''] = reasonOf(error).split('\n');
    throw invalidValue(`the value for ${name} has no JSON form: ${reason}`, error);
  }
  if (typeof text === 'string') return text;
  throw invalidValue(`${name} cannot hold ${nameOf(value)}: it has no JSON form`);
}

/** `omnikv put` stores digits as a number and a file as bytes, and both may be valid JSON. */
function parsed(stored: Value, key: string): unknown {
  if (stored.kind === 'u64') {
    // A larger number stays a bigint, because converting it would round it.
    return stored.value <= Number.MAX_SAFE_INTEGER ? Number(stored.value) : stored.value;
  }
  try {
    return JSON.parse(textOf(stored));
  } catch (error) {
    const name = JSON.stringify(key);
    const held = stored.kind === 'text' ? 'a text that is' : 'bytes that are';
    throw invalidValue(`${name} holds ${held} not JSON; kv.get(${name}) reads it`, error);
  }
}

function textOf({ value }: Value): string {
  return typeof value === 'object' ? UTF8.decode(value) : String(value);
}

function outputOf(
  result: Awaited<ReturnType<StandardSchema['~standard']['validate']>>,
  key: string,
): unknown {
  if (result.issues === undefined) return result.value;
  const issues = result.issues.map(describeIssue).join('; ');
  throw invalidValue(`the value of ${JSON.stringify(key)} does not fit its schema: ${issues}`);
}

function describeIssue({ path = [], message }: SchemaIssue): string {
  const keys = path.map((part) => String(typeof part === 'object' ? part.key : part));
  return keys.length === 0 ? message : `${keys.join('.')}: ${message}`;
}
