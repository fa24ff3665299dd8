/**
 * Operations, results and values of a history as JSON, and back (docs/formats.md).
 *
 * Numbers of 64 bits are decimal text, bytes are hex. Whatever is read may be anything.
 */

import { hexOf } from '../bytes.js';
import type { Value } from '../kv/model/value.js';
import type { HeldValue, HistoryOperation, HistoryResult } from './data/history.js';
import {
  bigintOf,
  booleanOf,
  fieldsOf,
  refuse,
  textOf,
  valueOf,
  type JsonFields,
} from './data/json-fields.js';
import { MODELS, modelOf } from './models/index.js';

type Json = Readonly<Record<string, unknown>>;

export function operationToJson(operation: HistoryOperation): Json {
  return Object.fromEntries(
    Object.entries(operation).map(([name, field]: [string, unknown]) => [name, toJson(field)]),
  );
}

/** Of a field: a value is an object that holds one. */
function toJson(field: unknown): unknown {
  if (typeof field === 'bigint') return String(field);
  // `instanceof` would miss a Buffer, which Jest's jsdom environment takes from another realm.
  if (ArrayBuffer.isView(field)) return hexOf(field as Uint8Array);
  if (typeof field !== 'object' || field === null) return field;
  const { kind, value } = field as Value;
  return { kind, value: toJson(value) };
}

export function resultToJson(result: HistoryResult): Json {
  switch (result.kind) {
    case 'value':
      return { kind: 'value', value: optionalToJson(result.value) };
    case 'number':
      return { kind: 'number', value: String(result.value) };
    case 'conditionFailed':
      if (result.actual === undefined) return { kind: 'conditionFailed' };
      return { kind: 'conditionFailed', actual: optionalToJson(result.actual.value) };
    default:
      return result;
  }
}

export function operationFromJson(json: unknown): HistoryOperation {
  const kinds = Object.keys(MODELS);
  const names = Object.values(MODELS).flatMap(({ fields }) => Object.keys(fields));
  const all = fieldsOf(json, 'operation', ['kind', 'key', ...new Set(names)]);
  const kind = textOf(all.kind, 'operation.kind');
  const key = textOf(all.key, 'operation.key');
  if (!isKind(kind)) {
    return refuse(`operation.kind is ${JSON.stringify(kind)}; known: ${kinds.join(', ')}`);
  }
  const { fields } = MODELS[kind];
  const given = fieldsOf(json, `a ${kind}`, ['kind', 'key', ...Object.keys(fields)]);
  const read = Object.entries(fields)
    .map(([name, of]) => [name, of(given[name], `operation.${name}`)] as const)
    .filter(([, value]) => value !== undefined);
  // Each field was read as its model has it.
  return { kind, key, ...Object.fromEntries(read) } as HistoryOperation;
}

function isKind(kind: string): kind is HistoryOperation['kind'] {
  return Object.hasOwn(MODELS, kind);
}

export function resultFromJson(json: unknown, operation: HistoryOperation): HistoryResult {
  const fields = fieldsOf(json, 'result', ['kind', 'value', 'wasPresent', 'actual']);
  const kind = textOf(fields.kind, 'result.kind');
  const allowed = modelOf(operation).answers;
  if (!(allowed as readonly string[]).includes(kind)) {
    refuse(
      `result.kind of a ${operation.kind} is ${JSON.stringify(kind)}; known: ${allowed.join(', ')}`,
    );
  }
  switch (kind as HistoryResult['kind']) {
    case 'value':
      return { kind: 'value', value: optionalFromJson(fields.value, 'result.value') };
    case 'number':
      return { kind: 'number', value: bigintOf(fields.value, 'result.value') };
    case 'deleted':
      return { kind: 'deleted', wasPresent: booleanOf(fields.wasPresent, 'result.wasPresent') };
    case 'conditionFailed':
      return { kind: 'conditionFailed', actual: heldFromJson(fields) };
    default:
      return { kind: kind as 'stored' | 'swapped' | 'notANumber' | 'overflow' };
  }
}

function heldFromJson(fields: JsonFields): HeldValue | undefined {
  if (!('actual' in fields)) return undefined;
  return { value: optionalFromJson(fields.actual, 'result.actual') };
}

function optionalToJson(value: Value | undefined): unknown {
  return value === undefined ? null : toJson(value);
}

/** `null` says that there was no value; a field that is missing says nothing, and is refused. */
function optionalFromJson(json: unknown, what: string): Value | undefined {
  return json === null ? undefined : valueOf(json, what);
}
