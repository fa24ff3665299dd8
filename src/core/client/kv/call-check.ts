/**
 * Validates arguments at run time, before anything is sent. Types cannot express every limit,
 * and JavaScript callers have no types. An unknown option or an undefined condition is an error,
 * because a put that was meant to be conditional could otherwise overwrite data.
 */

import { OmnikvError } from '../../base/errors.ts';
import { MAX_TTL_MS } from '../../store/kv/model/format-constants.ts';
import type { PutOptions } from '../options.ts';
import { invalidValue, wrongCall } from './program-error.ts';

interface OptionRule {
  readonly allowed: string;
  readonly isMet: (value: unknown) => boolean;
}

const isBoolean: OptionRule = {
  allowed: 'true or false',
  isMet: (value) => typeof value === 'boolean',
};
const isString: OptionRule = { allowed: 'a string', isMet: (value) => typeof value === 'string' };

const isIndex = (value: unknown): boolean => Number.isSafeInteger(value) && Number(value) >= 0;
const isTtl = (value: unknown): boolean =>
  isIndex(value) && value !== 0 && Number(value) <= MAX_TTL_MS;
const TTL_RANGE = `a whole number of milliseconds from 1 to ${MAX_TTL_MS} (ten years)`;

/** A shorter TTL would leave no time for a renewal. */
export const MIN_LOCK_TTL_MS = 100;

const RULES = {
  dir: {
    allowed: 'the path of a directory',
    isMet: (value) => isString.isMet(value) && value !== '',
  },
  deadlineMs: {
    allowed: 'a number of milliseconds above 0',
    isMet: (value) => typeof value === 'number' && value > 0,
  },
  signal: { allowed: 'the `signal` of an AbortController', isMet: isSignal },
  ifAbsent: isBoolean,
  ifVersion: {
    allowed: 'the version of an entry (leave it out if there is no condition)',
    isMet: isIndex,
  },
  version: { allowed: 'the version of an entry', isMet: isIndex },
  ttlMs: { allowed: TTL_RANGE, isMet: (value) => value === 'keep' || isTtl(value) },
  waitMs: {
    allowed: 'a number of milliseconds from 0',
    isMet: (value) => typeof value === 'number' && value >= 0,
  },
  url: { ...isString, allowed: 'an omnikv:// URL' },
  label: isString,
  key: isString,
  since: { allowed: 'the `next` of a change, or another log index', isMet: isIndex },
  isFromState: isBoolean,
  consistency: {
    allowed: "'linearizable' or 'local'",
    isMet: (value) => value === 'linearizable' || value === 'local',
  },
  prefix: isString,
  from: isString,
  to: isString,
  limit: {
    allowed: 'a whole number above 0',
    isMet: (value) => Number.isSafeInteger(value) && Number(value) > 0,
  },
  isReverse: isBoolean,
} as const satisfies Record<string, OptionRule>;

type OptionName = keyof typeof RULES;

const CALL: readonly OptionName[] = ['deadlineMs', 'signal'];
const READ: readonly OptionName[] = [...CALL, 'consistency'];
const LOCK: readonly OptionName[] = ['ttlMs', 'waitMs', 'label', 'signal'];
/** The options that each method accepts. Methods that are not listed accept `CALL`. */
const OPTIONS: Readonly<Record<string, readonly OptionName[]>> = {
  connect: ['dir', 'url', ...CALL],
  get: READ,
  entry: READ,
  getMany: READ,
  ttl: READ,
  put: ['ifAbsent', 'ifVersion', 'ttlMs', ...CALL],
  'put in a transaction': ['ttlMs'],
  delete: ['ifVersion', ...CALL],
  watch: ['key', 'prefix', 'since', 'isFromState', 'signal'],
  lock: LOCK,
  semaphore: LOCK,
  lead: LOCK,
  tryLock: LOCK,
  scan: ['prefix', 'from', 'to', 'limit', 'isReverse', ...READ],
};

/** Throws OMNIKV_USAGE if an option is unknown to this method or has an invalid value. */
export function checkOptions(call: string, options: object | undefined): void {
  if (options === undefined) return;
  if (typeof options !== 'object' || (options as object | null) === null) {
    throw wrongCall(`the options of ${call} are an object, not ${nameOf(options)}`);
  }
  const known: readonly string[] = OPTIONS[call] ?? CALL;
  for (const [name, value] of Object.entries(options)) {
    if (!known.includes(name)) {
      throw wrongCall(
        `${call} has no option ${JSON.stringify(name)}: it takes ${known.join(', ')}`,
      );
    }
    if (value === undefined && name !== 'ifVersion') continue;
    checkArgument(name as OptionName, value);
  }
}

/** Throws OMNIKV_USAGE if the value breaks the rule for `name`. */
export function checkArgument(name: OptionName, value: unknown): void {
  const rule = RULES[name];
  if (!rule.isMet(value)) throw wrongCall(`${name} is ${rule.allowed}, not ${nameOf(value)}`);
}

/** Like `checkOptions`, with the additional limits of locks. */
export function checkLockOptions(
  call: string,
  options: { readonly ttlMs?: number; readonly waitMs?: number } | undefined,
): void {
  checkOptions(call, options);
  const { ttlMs = MIN_LOCK_TTL_MS, waitMs = 0 } = options ?? {};
  if (!isTtl(ttlMs) || ttlMs < MIN_LOCK_TTL_MS) {
    throw wrongCall(`the ttlMs of a lock is at least ${MIN_LOCK_TTL_MS}, not ${nameOf(ttlMs)}`);
  }
  if (call === 'tryLock' && waitMs > 0) throw wrongCall('tryLock never waits; lock() takes waitMs');
}

/** Validates the TTL of `touch`, and converts null to undefined. Throws OMNIKV_USAGE. */
export function ttlOfTouch(ttlMs: number | null): number | undefined {
  if (ttlMs === null || isTtl(ttlMs)) return ttlMs ?? undefined;
  throw wrongCall(`touch takes ${TTL_RANGE}, or null for no expiry, not ${nameOf(ttlMs)}`);
}

/** Throws OMNIKV_INVALID_VALUE unless `by` is a bigint. */
export function checkAmount(call: 'increment' | 'decrement', by: unknown): bigint {
  if (typeof by === 'bigint') return by;
  const verb = call === 'increment' ? 'adds' : 'subtracts';
  throw invalidValue(`${call} ${verb} a bigint, such as 1n, not ${nameOf(by)}`);
}

/** Like `checkOptions`, but also rejects `ifAbsent` together with `ifVersion`. */
export function checkPutOptions(options: PutOptions | undefined): void {
  checkOptions('put', options);
  if (options?.ifAbsent !== true || options.ifVersion === undefined) return;
  throw wrongCall(
    'a put takes ifAbsent or ifVersion, not both: a key without a value has no version',
  );
}

/** Throws OMNIKV_INVALID_KEY unless the key is a string. */
export function checkKeyType(key: unknown): asserts key is string {
  if (typeof key === 'string') return;
  throw new OmnikvError('OMNIKV_INVALID_KEY', `a key is a string, not ${nameOf(key)}`);
}

/** Describes any value briefly, for use in an error message. */
export function nameOf(value: unknown): string {
  switch (typeof value) {
    case 'string':
      return JSON.stringify(value.length > 40 ? `${value.slice(0, 40)}…` : value);
    case 'bigint':
      return `${value}n`;
    case 'number':
    case 'boolean':
    case 'undefined':
      return String(value);
    case 'object':
      if (value === null) return 'null';
      return Array.isArray(value) ? 'an array' : 'an object';
    default:
      return `a ${typeof value}`;
  }
}

/** Checks the shape instead of the class, because a test runner may have its own AbortSignal. */
function isSignal(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return 'aborted' in value && 'addEventListener' in value;
}
