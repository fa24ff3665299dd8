/** Compiles table constructors and reads from tables. */

import { checkKey, environment, index } from '../runtime/operators.ts';
import {
  type Field,
  fieldOf,
  type Frame,
  listOf,
  LuaTable,
  type Value,
} from '../runtime/values.ts';
import type { Index, TableItem } from '../syntax/tree.ts';
import { compileList, compileMultiple, isMultiple } from './calls.ts';
import {
  constantField,
  type Context,
  describe,
  type Evaluate,
  MAX_SHORT_STRING,
} from './context.ts';

/** Lua stores the elements of a list in groups of this size, after the fields among them. */
const ELEMENTS_PER_GROUP = 50;

export function compileGlobal(name: string, line: number, context: Context): Evaluate {
  const site = context.site(line);
  if (name.length > MAX_SHORT_STRING) return () => index(environment.globals, name, site);
  const field = fieldOf(name);
  context.nodeCount++;
  return () => environment.globals.getField(field) ?? index(environment.globals, name, site);
}

export function compileIndex(node: Index, context: Context): Evaluate {
  const object = context.expression(node.object);
  const site = context.site(node.line);
  const variable = describe(node.object);
  const field = constantField(node.key);
  context.nodeCount++;
  if (field !== undefined) {
    return (frame) => {
      const table = object(frame);
      if (table instanceof LuaTable) {
        const value = table.getField(field);
        if (value !== undefined || table.metatable === undefined) return value;
      }
      return index(table, field.name, site, variable);
    };
  }
  const key = context.expression(node.key);
  return (frame) => {
    const table = object(frame);
    if (table instanceof LuaTable && table.metatable === undefined) return table.get(key(frame));
    return index(table, key(frame), site, variable);
  };
}

export function compileTable(items: readonly TableItem[], context: Context): Evaluate {
  if (items.length === 0) return () => new LuaTable();
  const elements = items.filter((item) => item.key === undefined).map((item) => item.value);
  const hasTail = items.at(-1)!.key === undefined && isMultiple(elements.at(-1));
  const arraySize = roundSize(elements.length - (hasTail ? 1 : 0));
  const fieldCount = roundSize(items.length - elements.length);
  if (fieldCount === 0 && arraySize <= elements.length - (hasTail ? 1 : 0)) {
    const list = compileList(elements, context);
    return (frame) => new LuaTable(list(frame));
  }
  const fields = items.map((item) => item.key && constantField(item.key));
  if (fields.every((field): field is Field => field !== undefined)) {
    const values = items.map((item) => context.expression(item.value));
    return (frame) => {
      const table = new LuaTable(undefined, fieldCount);
      for (let i = 0; i < fields.length; i++) table.setField(fields[i]!, values[i]!(frame));
      return table;
    };
  }
  const steps = context.nested(() =>
    items.map((item, i) => compileItem(item, hasTail && i === items.length - 1, context)),
  );
  return (frame) => {
    const table = new LuaTable(new Array<Value>(arraySize), fieldCount);
    const list: Value[] = [];
    let stored = 0;
    for (let i = 0; i < steps.length; i++) {
      steps[i]!(frame, table, list);
      if (list.length - stored < ELEMENTS_PER_GROUP && i < steps.length - 1) continue;
      table.reserve(list.length);
      for (; stored < list.length; stored++) table.set(stored + 1, list[stored]);
    }
    return table;
  };
}

function compileItem(
  item: TableItem,
  isTail: boolean,
  context: Context,
): (frame: Frame, table: LuaTable, list: Value[]) => void {
  context.nodeCount += 2;
  if (isTail) {
    const tail = compileMultiple(item.value, context);
    return (frame, _table, list) => {
      for (const value of listOf(tail(frame))) list.push(value);
    };
  }
  const evaluateKey = item.key && context.expression(item.key);
  const evaluate = context.expression(item.value);
  if (evaluateKey === undefined) return (frame, _table, list) => list.push(evaluate(frame));
  const site = context.site(item.line);
  return (frame, table) => {
    const key = evaluateKey(frame);
    const value = evaluate(frame);
    checkKey(key, site);
    table.set(key, value);
  };
}

/** Lua rounds a constructor's sizes up to four significant bits, which `#` and `pairs` can show. */
function roundSize(size: number): number {
  const unit = 1 << Math.max(0, 28 - Math.clz32(size));
  return Math.ceil(size / unit) * unit;
}
