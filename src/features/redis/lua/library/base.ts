/** Lua's global functions. Like Redis 7.0.15, omnikv has no `print`, `getfenv` or `setfenv`. */

import { compileChunk } from '../compiler/compile.ts';
import {
  anyArgument,
  failOnArgument,
  functionArgument,
  intArgument,
  MAX_VALUES,
  optionArgument,
  stringArgument,
  tableArgument,
} from '../runtime/arguments.ts';
import { call, protect } from '../runtime/calls.ts';
import { NEXT, NEXT_ELEMENT } from '../runtime/iterators.ts';
import { allocateString, charge, chargeList } from '../runtime/meter.ts';
import { endsAt, skipSpaces, toNumber, toText } from '../runtime/numbers.ts';
import {
  checkKey,
  checkWritable,
  metamethod,
  metatableOf,
  rawEquals,
} from '../runtime/operators.ts';
import { addressOf } from '../runtime/run-state.ts';
import { fail, LuaError, NATIVE_SITE, raise, siteAt, withPosition } from '../runtime/stack.ts';
import { beforeZero, detached, StringBuilder } from '../runtime/strings.ts';
import {
  fieldOf,
  firstOf,
  isTruthy,
  listOf,
  type LuaFunction,
  LuaTable,
  NULL_POINTER,
  type Result,
  typeName,
  type Value,
} from '../runtime/values.ts';
import type { Members } from './define.ts';

const TO_STRING = fieldOf('__tostring');
const METATABLE = fieldOf('__metatable');
const GC_OPTIONS = ['stop', 'restart', 'collect', 'count', 'step', 'setpause', 'setstepmul'];

export const BASE: Members = {
  _VERSION: 'Lua 5.1',
  assert: (args) =>
    isTruthy(anyArgument(args, 0))
      ? args
      : fail(beforeZero(stringArgument(args, 1, 'assertion failed!'))),
  // The engine collects garbage by itself, and its figures would tell a script about the host.
  collectgarbage: (args) => optionArgument(args, 0, GC_OPTIONS, 'collect') === 'step' || 0,
  gcinfo: () => 0,
  error: (args) => {
    const level = intArgument(args, 1, 1);
    const message = level > 0 ? toText(args[0]) : undefined;
    raise(message === undefined ? args[0] : withPosition(siteAt(level), message));
  },
  getmetatable: (args) => {
    const metatable = metatableOf(anyArgument(args, 0));
    return metatable?.getField(METATABLE) ?? metatable;
  },
  setmetatable,
  ipairs: (args) => [NEXT_ELEMENT, tableArgument(args, 0), 0],
  pairs: (args) => [NEXT, tableArgument(args, 0), undefined],
  next: NEXT,
  load,
  loadstring: (args) => {
    const source = stringArgument(args, 0);
    const name = stringArgument(args, 1, source);
    return loaded(() => compileText(source, name));
  },
  pcall,
  xpcall,
  rawequal: (args) => rawEquals(anyArgument(args, 0), anyArgument(args, 1)),
  rawget: (args) => tableArgument(args, 0).get(anyArgument(args, 1)),
  rawset: (args) => {
    const table = tableArgument(args, 0);
    const key = anyArgument(args, 1);
    const value = anyArgument(args, 2);
    checkWritable(table);
    checkKey(key);
    table.set(key, value);
    return table;
  },
  select,
  tonumber,
  tostring: (args) => {
    const value = anyArgument(args, 0);
    const handler = metamethod(value, TO_STRING);
    return handler === undefined ? textOf(value) : firstOf(call(handler, [value], NATIVE_SITE));
  },
  type: (args) => typeName(anyArgument(args, 0)),
  unpack,
};

/** Shows a value as `tostring` does when it has no metamethod. */
export function textOf(value: Value): string {
  if (typeof value === 'object') {
    charge(20);
    allocateString(64);
    return `${typeName(value)}: 0x${addressOf(value).toString(16).padStart(8, '0')}`;
  }
  if (value === NULL_POINTER) return 'userdata: (nil)';
  return toText(value) ?? String(value ?? 'nil');
}

function setmetatable(args: Value[]): Result {
  const table = tableArgument(args, 0);
  const metatable = args[1];
  if (args.length < 2 || !(metatable === undefined || metatable instanceof LuaTable)) {
    failOnArgument(1, 'nil or table expected');
  }
  if (metamethod(table, METATABLE) !== undefined) fail('cannot change a protected metatable');
  checkWritable(table);
  table.setMetatable(metatable);
  return table;
}

function load(args: Value[]): Result {
  const name = stringArgument(args, 1, '=(load)');
  const reader = functionArgument(args, 0);
  return loaded(() => {
    const source = new StringBuilder();
    for (;;) {
      const piece = toText(firstOf(call(reader, [], NATIVE_SITE)) ?? '');
      if (piece === undefined) fail('reader function must return a string');
      if (piece === '') return compileText(source.finish(), name);
      source.add(piece);
    }
  });
}

/** A library's variable may keep the function, whose constants must then keep no longer string alive. */
function compileText(source: string, name: string): LuaFunction {
  allocateString(source.length + name.length);
  return compileChunk(detached(source), detached(beforeZero(name)));
}

function loaded(compile: () => LuaFunction): Result {
  const outcome = protect(compile);
  return outcome instanceof LuaError ? [undefined, outcome.value] : outcome;
}

export function pcall(args: Value[]): Value[] {
  const callee = anyArgument(args, 0);
  chargeList(args.length);
  const outcome = protect(() => call(callee, args.slice(1), NATIVE_SITE));
  return outcome instanceof LuaError ? [false, outcome.value] : succeeded(outcome);
}

function xpcall(args: Value[]): Result {
  const handler = anyArgument(args, 1);
  const outcome = protect(() => call(args[0], [], NATIVE_SITE));
  if (!(outcome instanceof LuaError)) return succeeded(outcome);
  const handled = protect(() => call(handler, [outcome.value], NATIVE_SITE));
  return [false, handled instanceof LuaError ? 'error in error handling' : firstOf(handled)];
}

function succeeded(result: Result): Value[] {
  const values = listOf(result);
  charge(4 + values.length);
  return [true, ...values];
}

function select(args: Value[]): Result {
  if (typeof args[0] === 'string' && args[0].startsWith('#')) return args.length - 1;
  const index = intArgument(args, 0);
  const start = index < 0 ? args.length + index : index;
  if (start < 1) failOnArgument(0, 'index out of range');
  charge(args.length >> 1);
  return args.slice(start);
}

function tonumber(args: Value[]): Result {
  const base = intArgument(args, 1, 10);
  if (base === 10) return toNumber(anyArgument(args, 0));
  const text = stringArgument(args, 0);
  if (base < 2 || base > 36) failOnArgument(1, 'base out of range');
  return parseUnsigned(text, base);
}

/** Follows C's `strtoul`: a negative number wraps around, and a huge one gives the maximum. */
function parseUnsigned(text: string, base: number): number | undefined {
  let start = skipSpaces(text, 0);
  const sign = text.charAt(start);
  if (sign === '-' || sign === '+') start++;
  if (base === 16 && /^0x[\da-f]/i.test(text.slice(start, start + 3))) start += 2;
  let value = 0n;
  let end = start;
  for (; end < text.length; end++) {
    charge(12);
    const digit = parseInt(text.charAt(end), base);
    if (Number.isNaN(digit)) break;
    if (value < 2n ** 64n) value = value * BigInt(base) + BigInt(digit);
  }
  if (end === start || !endsAt(text, end)) return undefined;
  if (value >= 2n ** 64n) return 2 ** 64;
  return Number(sign === '-' ? BigInt.asUintN(64, -value) : value);
}

function unpack(args: Value[]): Result {
  const table = tableArgument(args, 0);
  const first = intArgument(args, 1, 1);
  const last = args[2] === undefined ? table.length() : intArgument(args, 2);
  const count = Math.max(0, last - first + 1);
  if (count + args.length > MAX_VALUES) fail('too many results to unpack');
  chargeList(count);
  const values = new Array<Value>(count);
  for (let i = 0; i < count; i++) values[i] = table.get(first + i);
  return values;
}

const unsupported = (): never => fail('coroutines are not supported');

/** Compiled closures run on the JavaScript stack, where they cannot be suspended. */
export const COROUTINE: Members = {
  create: unsupported,
  resume: unsupported,
  running: () => undefined,
  status: unsupported,
  wrap: unsupported,
  yield: unsupported,
};
