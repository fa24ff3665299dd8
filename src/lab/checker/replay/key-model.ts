/**
 * What each statement (a single-key operation, alone or in a transaction) does to one key, and
 * which results it can have. This is written from the manual's promises and shares no code with the
 * store.
 */

import type { Value } from '../../../core/store/kv/model/value.ts';
import type { Conditions, HeldValue, HistoryStatement, StatementResult } from '../data/history.ts';
import { nameOf } from '../data/value-table.ts';

const MAX_NUMBER = 2n ** 64n - 1n;
const MAX_SIGNED = 2n ** 63n - 1n;
/**
 * A key lives for at least 95 % of its TTL by any clock. The factor also converts milliseconds to
 * microseconds.
 */
const MIN_LIFE_PER_TTL_MS = 950;

/** What is known about a key that exists. */
export interface Content {
  /** Undefined if the value is not known, as after a copy or a write of unknown outcome. */
  readonly value: Value | undefined;
  /**
   * The log index of the write, or undefined if no response named it. It is then at least
   * `minVersion`.
   */
  readonly version: number | undefined;
  readonly minVersion: number;
  /** The key may expire from this time on, but never has to. */
  readonly expiresFrom: number;
}

export type KeyState = Content | 'absent';

/** A statement with its result. An undefined result is a success without details. */
export interface Step {
  readonly statement: HistoryStatement;
  readonly result: StatementResult | undefined;
}

export interface StepContext {
  readonly call: number;
  /** The version of what the step writes, as far as it is known. */
  readonly version: number | undefined;
  readonly minVersion: number;
  /**
   * Whether a write with this index is in the history. A write of unknown index cannot share it.
   */
  readonly isTaken: (version: number) => boolean;
}

/** The state after a step, or undefined if its result is impossible in this state. */
export function applyStep(state: KeyState, step: Step, context: StepContext): KeyState | undefined {
  const { statement, result } = step;
  if (result?.kind === 'skipped') return state;
  if (result?.kind === 'value') return seenAs(state, result, context);
  if (statement.kind === 'guard')
    return isGuardPossible(state, statement, result) ? state : undefined;
  const conditions = conditionsOf(statement);
  if (result?.kind === 'conditionFailed') {
    const seen = result.actual === undefined ? state : seenAs(state, result.actual, context);
    return seen === undefined || isMet(conditions, seen) === true ? undefined : seen;
  }
  if (isMet(conditions, state) === false) return undefined;
  if (
    result !== undefined &&
    'wasPresent' in result &&
    result.wasPresent === (state === 'absent')
  ) {
    return undefined;
  }
  const expiryAfter = (ttlMs: number | 'keep' | undefined): number => {
    if (ttlMs === 'keep') return state === 'absent' ? Infinity : state.expiresFrom;
    return earliestExpiry(context.call, ttlMs);
  };
  const write = (value: Value | undefined, ttlMs: number | 'keep' | undefined): Content => {
    const { version, minVersion } = context;
    return { value, version, minVersion, expiresFrom: expiryAfter(ttlMs) };
  };
  switch (statement.kind) {
    case 'get':
    case 'check':
      return state;
    case 'put':
      return write(statement.value, statement.ttlMs);
    case 'compareAndSet':
      return write(statement.replacement, 'keep');
    case 'delete':
      return 'absent';
    case 'touch':
      return state === 'absent' ? state : { ...state, expiresFrom: expiryAfter(statement.ttlMs) };
    case 'copy':
      return write(undefined, 0);
    case 'add':
    case 'increment':
    case 'decrement': {
      const expected = count(state, statement);
      if (result !== undefined && result.kind !== 'number') {
        return expected === undefined || expected === result.kind ? state : undefined;
      }
      const sum = result?.value ?? expected;
      if (typeof sum === 'string' || (expected !== undefined && expected !== sum)) return undefined;
      return write(sum === undefined ? undefined : valueOfSum(sum), 'keep');
    }
  }
}

export function earliestExpiry(call: number, ttlMs: number | undefined): number {
  return ttlMs === undefined ? Infinity : call + ttlMs * MIN_LIFE_PER_TTL_MS;
}

/** Whether the step can change the state in which its result is possible. */
export function mayChange({ statement, result }: Step): boolean {
  if (statement.kind === 'get' || statement.kind === 'check' || statement.kind === 'guard')
    return false;
  if (result === undefined) return true;
  if ('wasPresent' in result) return result.wasPresent;
  return result.kind === 'stored' || result.kind === 'number' || result.kind === 'swapped';
}

/** What a successful statement writes: a value, any number, anything, or nothing. */
export function writtenBy(statement: HistoryStatement): Value | 'number' | 'anything' | undefined {
  if (statement.kind === 'copy') return 'anything';
  if (statement.kind === 'put') return statement.value;
  if (statement.kind === 'compareAndSet') return statement.replacement;
  return 'by' in statement ? 'number' : undefined;
}

export function isSameValue(a: Value, b: Value): boolean {
  return a.kind === b.kind && (a.kind === 'bytes' ? nameOf(a) === nameOf(b) : a.value === b.value);
}

function conditionsOf(statement: HistoryStatement): Conditions {
  if (statement.kind === 'compareAndSet') return { ifEqual: statement.expected };
  const { kind } = statement;
  return kind === 'put' || kind === 'delete' || kind === 'touch' || kind === 'check'
    ? statement
    : {};
}

/** Whether the conditions hold, or undefined if too little is known about the key. */
function isMet(conditions: Conditions, state: KeyState): boolean | undefined {
  const { ifAbsent = false, ifPresent = false, ifVersion, ifEqual } = conditions;
  if (state === 'absent') return !ifPresent && ifVersion === undefined && ifEqual === undefined;
  if (ifAbsent) return false;
  if (ifVersion !== undefined) {
    if (state.version === undefined) return ifVersion < state.minVersion ? false : undefined;
    if (state.version !== ifVersion) return false;
  }
  return ifEqual === undefined ? true : state.value && isSameValue(state.value, ifEqual);
}

/** Adds what a response showed to what is known, or returns undefined if the two conflict. */
function seenAs(state: KeyState, seen: HeldValue, { isTaken }: StepContext): KeyState | undefined {
  const { value, version } = seen;
  if (state === 'absent') return value === undefined ? state : undefined;
  if (value === undefined || (state.value && !isSameValue(state.value, value))) return undefined;
  if (version !== undefined && version !== state.version) {
    const isPossible =
      state.version === undefined && version >= state.minVersion && !isTaken(version);
    if (!isPossible) return undefined;
  }
  return { ...state, value, version: version ?? state.version };
}

/** The sum or the failure; undefined if the value is not known. A missing key counts from 0. */
function count(
  state: KeyState,
  { kind, by }: Extract<HistoryStatement, { by: bigint }>,
): bigint | StatementResult['kind'] | undefined {
  const value = state === 'absent' ? ({ kind: 'u64', value: 0n } as const) : state.value;
  if (value === undefined) return undefined;
  const [min, max] = kind === 'add' ? [-MAX_SIGNED - 1n, MAX_SIGNED] : [0n, MAX_NUMBER];
  const old =
    kind === 'add' ? spelledNumber(value) : value.kind === 'u64' ? value.value : undefined;
  if (old === undefined || old < min || old > max) return 'notANumber';
  const sum = kind === 'decrement' ? old - by : old + by;
  if (sum < min) return 'underflow';
  return sum > max ? 'overflow' : sum;
}

/**
 * The integer that a value of any kind spells in canonical decimal digits, or undefined if it
 * spells none in at most 20 characters.
 */
export function spelledNumber(value: Value): bigint | undefined {
  if (value.kind === 'u64') return value.value;
  if (value.value.length > 20) return undefined;
  const text = value.kind === 'text' ? value.value : String.fromCharCode(...value.value);
  return /^(?:0|-?[1-9]\d*)$/.test(text) ? BigInt(text) : undefined;
}

function valueOfSum(sum: bigint): Value {
  return sum < 0n ? { kind: 'text', value: String(sum) } : { kind: 'u64', value: sum };
}

/** A history does not show how much of a TTL is left, so a test of it may go either way. */
function isGuardPossible(
  state: KeyState,
  { ifBytes, testsTtl, isNegated }: Extract<HistoryStatement, { kind: 'guard' }>,
  result: StatementResult | undefined,
): boolean {
  if (result?.kind !== 'guarded') return result === undefined;
  const passes = result.isMet !== isNegated;
  if (state === 'absent') return !result.wasPresent && !passes;
  if (!result.wasPresent) return false;
  if (ifBytes === undefined) return passes || testsTtl === true;
  return (
    state.value === undefined || passes === isSameValue(asBytes(state.value), asBytes(ifBytes))
  );
}

function asBytes(value: Value): Value {
  if (value.kind === 'bytes') return value;
  return { kind: 'bytes', value: new TextEncoder().encode(String(value.value)) };
}
