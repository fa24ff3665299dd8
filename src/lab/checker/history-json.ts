/**
 * Converts the operations, results and values of a history (a record of clients' calls) to and from
 * JSON (docs/internals/formats.md).
 *
 * 64-bit integers are decimal strings, and bytes are hex. All input is validated.
 */

import { hexOf } from '../../core/base/bytes.ts';
import type { Value } from '../../core/store/kv/model/value.ts';
import type {
  BasicOperation,
  HeldValue,
  HistoryOperation,
  HistoryResult,
  HistoryStatement,
  StatementResult,
} from './data/history.ts';
import {
  bigintOf,
  booleanOf,
  fieldsOf,
  refuse,
  textOf,
  valueOf,
  wholeNumberOf,
} from './data/json-fields.ts';
import { statementsOf } from './data/statements.ts';
import { MODELS, modelOf } from './models/index.ts';

type Json = Readonly<Record<string, unknown>>;
type Reader = (json: unknown, what: string) => unknown;

interface Format {
  readonly fields: Readonly<Record<string, Reader>>;
  readonly results: readonly HistoryResult['kind'][];
}

const CONDITIONS = {
  ifAbsent: optional(booleanOf),
  ifPresent: optional(booleanOf),
  ifVersion: optional(wholeNumberOf),
  ifEqual: optional(valueOf),
};

const FORMATS: Readonly<Record<HistoryOperation['kind'], Format>> = {
  put: {
    fields: {
      key: textOf,
      value: valueOf,
      ...CONDITIONS,
      ttlMs: optional((json, what) => (json === 'keep' ? json : wholeNumberOf(json, what))),
    },
    results: ['stored', 'conditionFailed'],
  },
  get: { fields: { key: textOf }, results: ['value'] },
  delete: { fields: { key: textOf, ...CONDITIONS }, results: ['deleted', 'conditionFailed'] },
  increment: {
    fields: { key: textOf, by: bigintOf },
    results: ['number', 'notANumber', 'overflow'],
  },
  compareAndSet: {
    fields: { key: textOf, expected: valueOf, replacement: valueOf },
    results: ['swapped', 'conditionFailed'],
  },
  decrement: {
    fields: { key: textOf, by: bigintOf },
    results: ['number', 'notANumber', 'underflow'],
  },
  touch: {
    fields: { key: textOf, ...CONDITIONS, ttlMs: optional(wholeNumberOf) },
    results: ['touched', 'conditionFailed'],
  },
  add: {
    fields: { key: textOf, by: signedOf, skips: wholeNumberOf },
    results: ['number', 'notANumber', 'overflow', 'underflow'],
  },
  copy: { fields: { key: textOf }, results: ['stored'] },
  guard: {
    fields: {
      key: textOf,
      ifBytes: optional(valueOf),
      testsTtl: optional(booleanOf),
      isNegated: booleanOf,
      skips: wholeNumberOf,
    },
    results: ['guarded'],
  },
  check: { fields: { key: textOf, ...CONDITIONS }, results: ['conditionFailed'] },
  getMany: { fields: { keys: listOf(textOf) }, results: ['results'] },
  transaction: {
    fields: {
      statements: listOf((json, what) => readOperation(json, what, STATEMENT_KINDS, 2)),
      onError: (json, what) =>
        json === 'abort' || json === 'continue' ? json : refuse(`${what} is not abort or continue`),
    },
    results: ['results', 'aborted'],
  },
};

const STATEMENT_KINDS: readonly string[] = Object.entries(FORMATS)
  .filter(([, { fields }]) => 'key' in fields)
  .map(([kind]) => kind);
const FIELD_NAMES = [
  ...new Set(Object.values(FORMATS).flatMap(({ fields }) => Object.keys(fields))),
];

export function operationToJson(operation: HistoryOperation): unknown {
  return toJson(operation);
}

function toJson(field: unknown): unknown {
  if (typeof field === 'bigint') return String(field);
  // `instanceof` would miss a Buffer, which Jest's jsdom environment takes from another realm.
  if (ArrayBuffer.isView(field)) return hexOf(field as Uint8Array);
  if (Array.isArray(field)) return field.map(toJson);
  if (typeof field !== 'object' || field === null) return field;
  return Object.fromEntries(Object.entries(field).map(([name, part]) => [name, toJson(part)]));
}

export function resultToJson(result: HistoryResult): Json {
  switch (result.kind) {
    case 'value':
      return { kind: 'value', value: optionalToJson(result.value), version: result.version };
    case 'number':
      return { kind: 'number', value: String(result.value) };
    case 'conditionFailed': {
      const { kind, actual } = result;
      if (actual === undefined) return { kind };
      return { kind, actual: optionalToJson(actual.value), version: actual.version };
    }
    case 'results':
      return {
        ...result,
        results: result.results.map((each) => (each ? resultToJson(each) : null)),
      };
    case 'aborted':
      return { ...result, result: resultToJson(result.result) };
    default:
      return result;
  }
}

export function operationFromJson(json: unknown, version: number): HistoryOperation {
  return readOperation(json, 'operation', Object.keys(version > 1 ? FORMATS : MODELS), version);
}

function readOperation(
  json: unknown,
  what: string,
  kinds: readonly string[],
  version: number,
): HistoryOperation {
  const kind = textOf(fieldsOf(json, what, ['kind', ...FIELD_NAMES]).kind, `${what}.kind`);
  if (!kinds.includes(kind)) {
    refuse(`${what}.kind is ${JSON.stringify(kind)}; known: ${kinds.join(', ')}`);
  }
  const { fields } = FORMATS[kind as HistoryOperation['kind']];
  const names =
    version > 1 ? Object.keys(fields) : ['key', ...MODELS[kind as BasicOperation['kind']].fields];
  const given = fieldsOf(json, `a ${kind}`, ['kind', ...names]);
  const read = names
    .map((name) => [name, fields[name]!(given[name], `${what}.${name}`)] as const)
    .filter(([, value]) => value !== undefined);
  // The cast is safe because `FORMATS` has a reader for each field of this kind.
  return { kind, ...Object.fromEntries(read) } as HistoryOperation;
}

export function resultFromJson(
  json: unknown,
  operation: HistoryOperation,
  version: number,
): HistoryResult {
  const names = ['kind', 'value', 'wasPresent', 'actual'];
  if (version > 1) names.push('version', 'results', 'statement', 'result', 'isMet');
  const fields = fieldsOf(json, 'result', names);
  const kind = textOf(fields.kind, 'result.kind') as HistoryResult['kind'];
  const allowed: readonly string[] =
    version > 1 ? FORMATS[operation.kind].results : modelOf(operation as BasicOperation).answers;
  if (!allowed.includes(kind) && !(version > 1 && kind === 'skipped')) {
    refuse(
      `result.kind of a ${operation.kind} is ${JSON.stringify(kind)}; known: ${allowed.join(', ')}`,
    );
  }
  const flag = (name: string): boolean => booleanOf(fields[name], `result.${name}`);
  const held = (name: 'value' | 'actual'): HeldValue => {
    const value = optionalFromJson(fields[name], `result.${name}`);
    if (!('version' in fields)) return { value };
    return { value, version: wholeNumberOf(fields.version, 'result.version') };
  };
  switch (kind) {
    case 'value':
      return { kind, ...held('value') };
    case 'number':
      return {
        kind,
        value: (operation.kind === 'add' ? signedOf : bigintOf)(fields.value, 'result.value'),
      };
    case 'guarded':
      return { kind, wasPresent: flag('wasPresent'), isMet: flag('isMet') };
    case 'deleted':
    case 'touched':
      return { kind, wasPresent: flag('wasPresent') };
    case 'conditionFailed':
      return { kind, actual: 'actual' in fields ? held('actual') : undefined };
    case 'results': {
      const statements = statementsOf(operation);
      const list: unknown = fields.results;
      if (!Array.isArray(list) || list.length !== statements.length) {
        refuse(`result.results is not a list of ${statements.length} results`);
      }
      const results = statements.map((each, at) =>
        list[at] === null ? undefined : statementResult(list[at], each),
      );
      return { kind, results };
    }
    case 'aborted': {
      const statement = wholeNumberOf(fields.statement, 'result.statement');
      const failed =
        statementsOf(operation)[statement] ?? refuse(`there is no statement ${statement}`);
      return { kind, statement, result: statementResult(fields.result, failed) };
    }
    default:
      return { kind };
  }
}

function statementResult(json: unknown, statement: HistoryStatement): StatementResult {
  // The cast is safe because `FORMATS` allows no nested result for a statement.
  return resultFromJson(json, statement, 2) as StatementResult;
}

function signedOf(json: unknown, what: string): bigint {
  const text = textOf(json, what);
  const number = /^(?:0|-?[1-9]\d{0,18})$/.test(text) ? BigInt(text) : undefined;
  if (number !== undefined && BigInt.asIntN(64, number) === number) return number;
  return refuse(`${what} is not a signed 64-bit integer`);
}

function optional(read: Reader): Reader {
  return (json, what) => (json === undefined ? undefined : read(json, what));
}

function listOf(read: Reader): Reader {
  return (json, what) =>
    Array.isArray(json)
      ? json.map((item, at) => read(item, `${what}[${at}]`))
      : refuse(`${what} is not a list`);
}

function optionalToJson(value: Value | undefined): unknown {
  return value === undefined ? null : toJson(value);
}

/** `null` means that the key had no value. A missing field is rejected. */
function optionalFromJson(json: unknown, what: string): Value | undefined {
  return json === null ? undefined : valueOf(json, what);
}
