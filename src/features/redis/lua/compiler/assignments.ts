/** Compiles declarations and assignments. */

import { chargeList } from '../runtime/meter.ts';
import { assign, environment } from '../runtime/operators.ts';
import { LuaTable, type Value } from '../runtime/values.ts';
import type { Assignment, Declaration, Expression, Index, Target } from '../syntax/tree.ts';
import { compileList } from './calls.ts';
import { constantField, type Context, describe, type Evaluate, type Execute } from './context.ts';
import { compileAppend } from './operators.ts';
import {
  canGrow,
  compileInitialization,
  compileWrite,
  isInCell,
  slotOf,
  type Store,
} from './variables.ts';

export function compileDeclaration({ variables, values }: Declaration, context: Context): Execute {
  const stores = variables.map(compileInitialization);
  context.nodeCount += stores.length;
  if (stores.length === 1 && values.length <= 1) {
    const evaluate = context.expression(values[0] ?? { kind: 'constant', value: undefined });
    if (!isInCell(variables[0]!)) return storeInSlot(slotOf(variables[0]!), evaluate);
    const store = stores[0]!;
    return (frame) => store(frame, evaluate(frame));
  }
  const list = compileList(values, context);
  return (frame) => {
    const results = list(frame);
    for (let i = 0; i < stores.length; i++) stores[i]!(frame, results[i]);
  };
}

function storeInSlot(slot: number, evaluate: Evaluate): Execute {
  return (frame) => {
    frame[slot] = evaluate(frame);
  };
}

export function compileAssignment(node: Assignment, context: Context): Execute {
  if (node.targets.length > 1 || node.values.length > 1) {
    return context.nested(() => compileParallel(node, context));
  }
  const target = node.targets[0]!;
  const value = node.values[0]!;
  if (target.kind === 'index') return compileIndexAssignment(target, value, node.line, context);
  if (target.kind === 'local' && !isInCell(target.variable)) {
    const { variable } = target;
    const isAppend =
      value.kind === 'binary' &&
      value.operator === '..' &&
      value.left.kind === 'local' &&
      value.left.variable === variable;
    if (isAppend && canGrow(variable)) return compileAppend(slotOf(variable), value, context);
    return storeInSlot(slotOf(variable), context.expression(value));
  }
  const store = compileStore(target, node.line, context);
  const evaluate = context.expression(value);
  return (frame) => store(frame, evaluate(frame));
}

function compileStore(target: Exclude<Target, Index>, line: number, context: Context): Store {
  context.nodeCount++;
  if (target.kind !== 'global') return compileWrite(target);
  const site = context.site(line);
  const { name } = target;
  return (_frame, value) => {
    assign(environment.globals, name, value, site);
  };
}

function isPlain(value: Value): value is LuaTable {
  return value instanceof LuaTable && value.metatable === undefined && !value.isReadOnly;
}

function compileIndexAssignment(
  target: Index,
  valueNode: Expression,
  line: number,
  context: Context,
): Execute {
  const evaluateObject = context.expression(target.object);
  const evaluateKey = context.expression(target.key);
  const evaluate = context.expression(valueNode);
  const site = context.site(line);
  const variable = describe(target.object);
  const field = constantField(target.key);
  context.nodeCount++;
  return (frame) => {
    const object = evaluateObject(frame);
    const key = evaluateKey(frame);
    const value = evaluate(frame);
    if (!isPlain(object) || key === undefined || Number.isNaN(key)) {
      assign(object, key, value, site, variable);
    } else if (field === undefined) {
      object.set(key, value);
    } else {
      object.setField(field, value);
    }
  };
}

/** Lua evaluates the targets' tables and keys, then the values, and assigns from right to left. */
function compileParallel({ targets, values, line }: Assignment, context: Context): Execute {
  const operands: Evaluate[] = [];
  const site = context.site(line);
  const stores = targets.map((target): Store | { at: number; variable: string | undefined } => {
    if (target.kind !== 'index') return compileStore(target, line, context);
    const at = operands.length;
    operands.push(context.expression(target.object), context.expression(target.key));
    context.nodeCount += 2;
    return { at, variable: describe(target.object) };
  });
  const list = compileList(values, context);
  context.nodeCount += 4;
  return (frame) => {
    chargeList(operands.length);
    const places: Value[] = [];
    for (const operand of operands) places.push(operand(frame));
    const results = list(frame);
    for (let i = stores.length - 1; i >= 0; i--) {
      const store = stores[i]!;
      if (typeof store === 'function') store(frame, results[i]);
      else assign(places[store.at], places[store.at + 1], results[i], site, store.variable);
    }
  };
}
