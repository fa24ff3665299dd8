/** Compiles calls, and lists of expressions whose last one may give several values. */

import {
  call,
  emptyFrame,
  FIRST_LOCAL_SLOT,
  frameWith,
  runFrame,
  TailCall,
  VARARGS_SLOT,
} from '../runtime/calls.ts';
import { chargeList } from '../runtime/meter.ts';
import { index } from '../runtime/operators.ts';
import type { Site } from '../runtime/stack.ts';
import { firstOf, type Frame, LuaFunction, type Result, type Value } from '../runtime/values.ts';
import type { Call, Expression } from '../syntax/tree.ts';
import { type Context, describe, type Evaluate, type Execute, nameOf } from './context.ts';

/** Returns a new array, which the caller may keep. */
type EvaluateList = (frame: Frame) => Value[];

/** What becomes of the values that a call returns. */
type Use = 'first' | 'all' | 'none' | 'return';

const NIL_RESULT: Value[] = [undefined];

/** A statement cannot return a lone nil as undefined, which means that execution continues. */
export function asOutcome(result: Result): Result {
  return result ?? NIL_RESULT;
}

export function isMultiple(node: Expression | undefined): boolean {
  return node?.kind === 'call' || node?.kind === 'vararg';
}

/** Compiles an expression without cutting its result down to one value. */
export function compileMultiple(node: Expression, context: Context): (frame: Frame) => Result {
  if (node.kind === 'vararg') return (frame) => frame[VARARGS_SLOT] as Value[];
  if (node.kind !== 'call') return context.expression(node);
  return context.nested(() => compileCall(node, context, 'all'));
}

export function compileList(nodes: readonly Expression[], context: Context): EvaluateList {
  context.descend();
  const hasTail = isMultiple(nodes.at(-1));
  const heads = (hasTail ? nodes.slice(0, -1) : nodes).map((node) => context.expression(node));
  const tail = hasTail ? compileMultiple(nodes.at(-1)!, context) : undefined;
  context.ascend();
  if (tail === undefined) return listOfFixedLength(heads);
  return (frame) => {
    chargeList(heads.length);
    const values = new Array<Value>(heads.length + 1);
    for (let i = 0; i < heads.length; i++) values[i] = heads[i]!(frame);
    const rest = tail(frame);
    if (!Array.isArray(rest)) {
      values[heads.length] = rest;
      return values;
    }
    chargeList(rest.length);
    values.pop();
    return appended(values, rest);
  };
}

function appended(values: Value[], rest: readonly Value[]): Value[] {
  for (const value of rest) values.push(value);
  return values;
}

function listOfFixedLength(items: readonly Evaluate[]): EvaluateList {
  const [a, b, c] = items as [Evaluate, Evaluate, Evaluate];
  if (items.length === 1) return (frame) => [a(frame)];
  if (items.length === 2) return (frame) => [a(frame), b(frame)];
  if (items.length === 3) return (frame) => [a(frame), b(frame), c(frame)];
  return (frame) => {
    chargeList(items.length);
    const values = new Array<Value>(items.length);
    for (let i = 0; i < items.length; i++) values[i] = items[i]!(frame);
    return values;
  };
}

export function compileCall(node: Call, context: Context, use: 'first'): Evaluate;
export function compileCall(node: Call, context: Context, use: 'all'): (frame: Frame) => Result;
export function compileCall(node: Call, context: Context, use: Use): Execute;
export function compileCall(node: Call, context: Context, use: Use): Execute {
  // The closure of a call has a frame twice as large as most.
  const target = context.nested(() => context.expression(node.target));
  if (node.method !== undefined) return compileMethodCall(node, node.method, target, context, use);
  const variable = describe(node.target);
  const site = context.callSite(node.line, nameOf(node.target)?.name ?? '?', false);
  const indirectSite = { ...site, height: site.height + 4 };
  if (isMultiple(node.args.at(-1))) {
    const list = compileList(node.args, context);
    return (frame) => callWithList(target(frame), list(frame), indirectSite, variable, use);
  }
  const args = context.nested(() => node.args.map((arg) => context.expression(arg)));
  const list = listOfFixedLength(args);
  return (frame) => {
    const callee = target(frame);
    if (
      !(callee instanceof LuaFunction) ||
      typeof callee.code === 'function' ||
      callee.code.isVararg
    ) {
      return callWithList(callee, list(frame), indirectSite, variable, use);
    }
    // The arguments go straight into the callee's frame, which is the call's only allocation.
    const prototype = callee.code;
    const inner = emptyFrame(callee, prototype);
    for (let i = 0; i < args.length; i++) {
      const value = args[i]!(frame);
      if (i < prototype.parameterCount) inner[FIRST_LOCAL_SLOT + i] = value;
    }
    if (use === 'return') return new TailCall(prototype, inner);
    return adjust(runFrame(prototype, inner, site), use);
  };
}

function compileMethodCall(
  node: Call,
  method: string,
  target: Evaluate,
  context: Context,
  use: Use,
): Execute {
  const list = compileList([{ kind: 'constant', value: undefined }, ...node.args], context);
  const lookupSite = context.site(node.line);
  const site = { ...lookupSite, calleeName: method, isMethodCall: true };
  const objectVariable = describe(node.target);
  const variable = `method '${method}'`;
  return (frame) => {
    const object = target(frame);
    const callee = index(object, method, lookupSite, objectVariable);
    const args = list(frame);
    args[0] = object;
    return callWithList(callee, args, site, variable, use);
  };
}

function callWithList(
  callee: Value,
  args: Value[],
  site: Site,
  variable: string | undefined,
  use: Use,
): unknown {
  if (use === 'return' && callee instanceof LuaFunction && typeof callee.code !== 'function') {
    return new TailCall(callee.code, frameWith(callee, callee.code, args));
  }
  return adjust(call(callee, args, site, variable), use);
}

function adjust(result: Result, use: Use): Result {
  if (use === 'first') return firstOf(result);
  if (use === 'none') return undefined;
  return use === 'all' ? result : asOutcome(result);
}
