/** The complete rules of Lua's operators, with coercions, metamethods and errors. */

import { call, failOnType } from './calls.ts';
import { charge, allocateString, chargeComparison } from './meter.ts';
import { toNumber, toText } from './numbers.ts';
import { power } from './powers.ts';
import { failAt, NATIVE_SITE, type Site } from './stack.ts';
import {
  type Field,
  fieldOf,
  firstOf,
  isTruthy,
  type Key,
  LuaFunction,
  LuaTable,
  typeName,
  type Value,
} from './values.ts';

/** The tables of the sandbox in which the current script runs. */
export const environment = { globals: new LuaTable(), stringMetatable: new LuaTable() };

/** An operator in the source, with descriptions of its operands such as `local 'x'`. */
export interface Operation {
  readonly site: Site;
  readonly left: string | undefined;
  readonly right: string | undefined;
}

const INDEX = fieldOf('__index');
const NEW_INDEX = fieldOf('__newindex');
const CONCAT = fieldOf('__concat');
const LESS_THAN = fieldOf('__lt');
const LESS_OR_EQUAL = fieldOf('__le');
const EQUAL = fieldOf('__eq');
const MAX_HANDLER_CHAIN = 100;

export function metatableOf(value: Value): LuaTable | undefined {
  if (value instanceof LuaTable) return value.metatable;
  return typeof value === 'string' ? environment.stringMetatable : undefined;
}

export function metamethod(value: Value, event: Field): Value {
  charge(1);
  return metatableOf(value)?.getField(event);
}

export function index(object: Value, key: Value, site: Site, variable?: string): Value {
  let current = object;
  for (let step = 0; step < MAX_HANDLER_CHAIN; step++) {
    const value = current instanceof LuaTable ? current.get(key) : undefined;
    if (value !== undefined) return value;
    const handler = metamethod(current, INDEX);
    if (handler === undefined) {
      if (current instanceof LuaTable) return undefined;
      failOnType(site, 'index', current, step === 0 ? variable : undefined);
    }
    if (handler instanceof LuaFunction) return firstOf(call(handler, [current, key], site));
    current = handler;
    charge(1);
  }
  failAt(site, 'loop in gettable');
}

export function assign(
  object: Value,
  key: Value,
  value: Value,
  site: Site,
  variable?: string,
): void {
  let current = object;
  for (let step = 0; step < MAX_HANDLER_CHAIN; step++) {
    const handler = metamethod(current, NEW_INDEX);
    if (current instanceof LuaTable) {
      checkWritable(current, site);
      checkKey(key, site);
      if (handler === undefined || current.get(key) !== undefined) {
        current.set(key, value);
        return;
      }
    } else if (handler === undefined) {
      failOnType(site, 'index', current, step === 0 ? variable : undefined);
    }
    if (handler instanceof LuaFunction) {
      call(handler, [current, key, value], site);
      return;
    }
    current = handler;
    charge(1);
  }
  failAt(site, 'loop in settable');
}

export function checkWritable(table: LuaTable, site: Site = NATIVE_SITE): void {
  if (table.isReadOnly) failAt(site, 'Attempt to modify a readonly table');
}

export function checkKey(key: Value, site: Site = NATIVE_SITE): asserts key is Key {
  if (key === undefined) failAt(site, 'table index is nil');
  if (Number.isNaN(key)) failAt(site, 'table index is NaN');
}

export function modulo(a: number, b: number): number {
  return a - Math.floor(a / b) * b;
}

const ARITHMETIC = {
  '+': { event: fieldOf('__add'), apply: (a: number, b: number) => a + b },
  '-': { event: fieldOf('__sub'), apply: (a: number, b: number) => a - b },
  '*': { event: fieldOf('__mul'), apply: (a: number, b: number) => a * b },
  '/': { event: fieldOf('__div'), apply: (a: number, b: number) => a / b },
  '%': { event: fieldOf('__mod'), apply: modulo },
  '^': { event: fieldOf('__pow'), apply: power },
  negate: { event: fieldOf('__unm'), apply: (a: number) => -a },
};

export function arithmetic(
  operator: keyof typeof ARITHMETIC,
  a: Value,
  b: Value,
  { site, left, right }: Operation,
): Value {
  charge(2);
  const { event, apply } = ARITHMETIC[operator];
  const x = toNumber(a);
  const y = toNumber(b);
  if (x !== undefined && y !== undefined) return apply(x, y);
  const handler = metamethod(a, event) ?? metamethod(b, event);
  if (handler !== undefined) return firstOf(call(handler, [a, b], site));
  if (x === undefined) failOnType(site, 'perform arithmetic on', a, left);
  failOnType(site, 'perform arithmetic on', b, right);
}

export function isText(value: Value): value is string | number {
  return typeof value === 'string' || typeof value === 'number';
}

export function concatenate(a: Value, b: Value, { site, left, right }: Operation): Value {
  if (isText(a) && isText(b)) {
    const head = toText(a)!;
    const tail = toText(b)!;
    allocateString(head.length + tail.length);
    return head + tail;
  }
  const handler = metamethod(a, CONCAT) ?? metamethod(b, CONCAT);
  if (handler !== undefined) return firstOf(call(handler, [a, b], site));
  if (!isText(a)) failOnType(site, 'concatenate', a, left);
  failOnType(site, 'concatenate', b, right);
}

export function rawEquals(a: Value, b: Value): boolean {
  if (typeof a === 'string' && typeof b === 'string' && a.length === b.length) {
    chargeComparison(a.length);
  }
  return a === b;
}

export function equals(a: Value, b: Value, site: Site): boolean {
  if (rawEquals(a, b)) return true;
  if (!(a instanceof LuaTable && b instanceof LuaTable)) return false;
  return compareByHandler(a, b, EQUAL, site) ?? false;
}

export function isLess(a: Value, b: Value, site: Site): boolean {
  if (typeof a === 'number' && typeof b === 'number') return a < b;
  if (typeof a === 'string' && typeof b === 'string') return isTextLess(a, b);
  return compareByHandler(a, b, LESS_THAN, site) ?? failToCompare(a, b, site);
}

export function isLessOrEqual(a: Value, b: Value, site: Site): boolean {
  if (typeof a === 'number' && typeof b === 'number') return a <= b;
  if (typeof a === 'string' && typeof b === 'string') return !isTextLess(b, a);
  return (
    compareByHandler(a, b, LESS_OR_EQUAL, site) ??
    !(compareByHandler(b, a, LESS_THAN, site) ?? failToCompare(a, b, site))
  );
}

function isTextLess(a: string, b: string): boolean {
  charge(2 + (Math.min(a.length, b.length) >> 3));
  return a < b;
}

/** Returns undefined unless both operands have the same type and the same handler. */
function compareByHandler(a: Value, b: Value, event: Field, site: Site): boolean | undefined {
  const handler = metamethod(a, event);
  if (handler === undefined || !rawEquals(handler, metamethod(b, event))) return undefined;
  return isTruthy(firstOf(call(handler, [a, b], site)));
}

function failToCompare(a: Value, b: Value, site: Site): never {
  const [left, right] = [typeName(a), typeName(b)];
  const operands = left === right ? `two ${left} values` : `${left} with ${right}`;
  failAt(site, `attempt to compare ${operands}`);
}
