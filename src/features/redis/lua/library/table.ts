/** The `table` library. Its functions ignore metatables. */

import {
  functionArgument,
  intArgument,
  stringArgument,
  tableArgument,
} from '../runtime/arguments.ts';
import { call } from '../runtime/calls.ts';
import { charge } from '../runtime/meter.ts';
import { toText } from '../runtime/numbers.ts';
import { checkWritable, isLess } from '../runtime/operators.ts';
import { fail, NATIVE_SITE, nativeSite } from '../runtime/stack.ts';
import { StringBuilder } from '../runtime/strings.ts';
import {
  firstOf,
  isTruthy,
  type LuaTable,
  NO_VALUES,
  type Result,
  typeName,
  type Value,
} from '../runtime/values.ts';
import type { Members } from './define.ts';

/** The sort recurses into the smaller part only, so its depth is logarithmic. */
const COMPARISON_SITE = nativeSite(40);

export const TABLE: Members = {
  concat,
  foreach: (args) => {
    const table = tableArgument(args, 0);
    const visit = functionArgument(args, 1);
    for (let at = table.nextPosition(0); at >= 0; at = table.nextPosition(at + 1)) {
      const result = firstOf(call(visit, [table.keyAt(at), table.valueAt(at)], NATIVE_SITE));
      if (result !== undefined) return result;
    }
    return NO_VALUES;
  },
  foreachi: (args) => {
    const table = tableArgument(args, 0);
    const visit = functionArgument(args, 1);
    for (let i = 1, length = table.length(); i <= length; i++) {
      const result = firstOf(call(visit, [i, table.get(i)], NATIVE_SITE));
      if (result !== undefined) return result;
    }
    return NO_VALUES;
  },
  getn: (args) => tableArgument(args, 0).length(),
  insert,
  maxn: (args) => {
    const table = tableArgument(args, 0);
    let max = 0;
    for (let at = table.nextPosition(0); at >= 0; at = table.nextPosition(at + 1)) {
      const key = table.keyAt(at);
      if (typeof key === 'number' && key > max) max = key;
    }
    return max;
  },
  remove,
  setn: (args) => {
    tableArgument(args, 0);
    fail("'setn' is obsolete");
  },
  sort: (args) => {
    const table = tableArgument(args, 0);
    const order = args[1] === undefined ? undefined : functionArgument(args, 1);
    const length = table.length();
    if (length > 1) checkWritable(table);
    sortRange(table, 1, length, (a, b) => {
      charge(5);
      if (order === undefined) return isLess(a, b, COMPARISON_SITE);
      return isTruthy(firstOf(call(order, [a, b], COMPARISON_SITE)));
    });
    return NO_VALUES;
  },
};

function concat(args: Value[]): Result {
  const separator = stringArgument(args, 1, '');
  const table = tableArgument(args, 0);
  const first = intArgument(args, 2, 1);
  const last = args[3] === undefined ? table.length() : intArgument(args, 3);
  const output = new StringBuilder();
  for (let i = first; i <= last; i++) {
    const value = table.get(i);
    output.add(
      toText(value) ??
        fail(`invalid value (${typeName(value)}) at index ${i} in table for 'concat'`),
    );
    if (i < last && separator !== '') output.add(separator);
  }
  return output.finish();
}

function insert(args: Value[]): Result {
  const table = tableArgument(args, 0);
  if (args.length !== 2 && args.length !== 3) fail("wrong number of arguments to 'insert'");
  const end = table.length() + 1;
  const position = args.length === 2 ? end : intArgument(args, 1);
  checkWritable(table);
  charge(Math.max(0, end - position));
  for (let i = end; i > position; i--) table.set(i, table.get(i - 1));
  table.set(position, args.at(-1));
  return NO_VALUES;
}

function remove(args: Value[]): Result {
  const table = tableArgument(args, 0);
  const length = table.length();
  const position = intArgument(args, 1, length);
  if (position < 1 || position > length) return NO_VALUES;
  checkWritable(table);
  const removed = table.get(position);
  charge(length - position);
  for (let i = position; i < length; i++) table.set(i, table.get(i + 1));
  table.set(length, undefined);
  return removed;
}

type Order = (a: Value, b: Value) => boolean;

/**
 * Quicksort with the median of three as its pivot. The sort is not stable, so it makes the same
 * choices as Lua's in order to leave equal elements in the same order.
 */
function sortRange(table: LuaTable, first: number, last: number, precedes: Order): void {
  let low = first;
  let high = last;
  while (low < high) {
    if (precedes(table.get(high), table.get(low))) swap(table, low, high);
    if (high - low === 1) return;
    const middle = Math.floor((low + high) / 2);
    if (precedes(table.get(middle), table.get(low))) swap(table, middle, low);
    else if (precedes(table.get(high), table.get(middle))) swap(table, middle, high);
    if (high - low === 2) return;
    swap(table, middle, high - 1);
    const split = partition(table, low, high, precedes);
    if (split - low < high - split) {
      sortRange(table, low, split - 1, precedes);
      low = split + 1;
    } else {
      sortRange(table, split + 1, high, precedes);
      high = split - 1;
    }
  }
}

/** Partitions around the element at `high - 1`, and returns that element's new index. */
function partition(table: LuaTable, low: number, high: number, precedes: Order): number {
  const pivot = table.get(high - 1);
  let up = low;
  let down = high - 1;
  for (;;) {
    while (precedes(table.get(++up), pivot)) {
      if (up > high) fail('invalid order function for sorting');
    }
    while (precedes(pivot, table.get(--down))) {
      if (down < low) fail('invalid order function for sorting');
    }
    if (down < up) break;
    swap(table, up, down);
  }
  swap(table, high - 1, up);
  return up;
}

function swap(table: LuaTable, i: number, j: number): void {
  const value = table.get(i);
  table.set(i, table.get(j));
  table.set(j, value);
}
