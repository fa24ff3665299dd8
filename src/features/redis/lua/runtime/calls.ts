/**
 * Calls functions. A frame holds the closure's upvalues, the extra arguments of a vararg function,
 * and then the local variables, starting with the parameters.
 */

import { charge, chargeList } from './meter.ts';
import { enter, failAt, leave, LuaError, NATIVE_SITE, type Site, stack } from './stack.ts';
import {
  fieldOf,
  type Frame,
  LuaFunction,
  LuaTable,
  NO_VALUES,
  type Prototype,
  type Result,
  typeName,
  type Value,
} from './values.ts';

export const UPVALUES_SLOT = 0;
export const VARARGS_SLOT = 1;
export const FIRST_LOCAL_SLOT = 2;

const CALL = fieldOf('__call');

/** A function returns this to have its caller run another function in its place. */
export class TailCall {
  readonly prototype: Prototype;
  readonly frame: Frame;

  constructor(prototype: Prototype, frame: Frame) {
    this.prototype = prototype;
    this.frame = frame;
  }
}

/** The callee may keep or change `args`. `variable` describes the callee for an error message. */
export function call(callee: Value, args: Value[], site: Site, variable?: string): Result {
  if (!(callee instanceof LuaFunction)) {
    const handler = callee instanceof LuaTable ? callee.metatable?.getField(CALL) : undefined;
    if (!(handler instanceof LuaFunction)) failOnType(site, 'call', callee, variable);
    chargeList(args.length);
    return call(handler, [callee, ...args], site);
  }
  const { code } = callee;
  if (typeof code !== 'function') return runFrame(code, frameWith(callee, code, args), site);
  charge(4);
  enter(site);
  const result = code(args);
  leave(site);
  return result;
}

/** Creates a frame whose parameters are still nil. */
export function emptyFrame(callee: LuaFunction, prototype: Prototype): Frame {
  charge(3 + (prototype.frameSize >> 3));
  const frame = new Array<unknown>(prototype.frameSize);
  frame[UPVALUES_SLOT] = callee.upvalues;
  return frame;
}

export function frameWith(callee: LuaFunction, prototype: Prototype, args: Value[]): Frame {
  const frame = emptyFrame(callee, prototype);
  const { parameterCount } = prototype;
  const count = Math.min(parameterCount, args.length);
  for (let i = 0; i < count; i++) frame[FIRST_LOCAL_SLOT + i] = args[i];
  if (prototype.isVararg) {
    chargeList(args.length);
    frame[VARARGS_SLOT] = parameterCount === 0 ? args : args.slice(parameterCount);
  }
  return frame;
}

export function runFrame(prototype: Prototype, frame: Frame, site: Site): Result {
  enter(site);
  let outcome = prototype.body(frame);
  while (outcome instanceof TailCall) {
    // The function that made the tail call is gone, so `error` finds no position at its level.
    stack.sites[stack.depth - 1] = NATIVE_SITE;
    outcome = outcome.prototype.body(outcome.frame);
  }
  leave(site);
  return (outcome as Result) ?? NO_VALUES;
}

/** Returns a Lua error instead of throwing it. Every other exception passes through. */
export function protect<Outcome>(action: () => Outcome): Outcome | LuaError {
  const { depth, height } = stack;
  try {
    return action();
  } catch (error) {
    if (!(error instanceof LuaError)) throw error;
    const unwound = stack.height - height;
    stack.depth = depth;
    stack.height = height;
    charge(20 * unwound);
    return error;
  }
}

export function failOnType(site: Site, action: string, value: Value, variable?: string): never {
  const type = `a ${typeName(value)} value`;
  failAt(site, `attempt to ${action} ${variable === undefined ? type : `${variable} (${type})`}`);
}
