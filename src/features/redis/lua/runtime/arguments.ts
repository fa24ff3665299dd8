/** Checks the arguments of native functions. `at` counts from 0, and messages count from 1. */

import { toInteger, toNumber, toText } from './numbers.ts';
import { fail, siteAt } from './stack.ts';
import { LuaFunction, LuaTable, typeName, type Value } from './values.ts';

/** The most arguments and results that one call of a library function can have together. */
export const MAX_VALUES = 8_000;

export function failOnArgument(at: number, reason: string): never {
  const { calleeName, isMethodCall } = siteAt(1);
  if (isMethodCall && at === 0) fail(`calling '${calleeName}' on bad self (${reason})`);
  fail(`bad argument #${isMethodCall ? at : at + 1} to '${calleeName}' (${reason})`);
}

export function failOnArgumentType(args: Value[], at: number, expected: string): never {
  const actual = at < args.length ? typeName(args[at]) : 'no value';
  failOnArgument(at, `${expected} expected, got ${actual}`);
}

export function anyArgument(args: Value[], at: number): Value {
  if (at >= args.length) failOnArgument(at, 'value expected');
  return args[at];
}

export function tableArgument(args: Value[], at: number): LuaTable {
  const value = args[at];
  return value instanceof LuaTable ? value : failOnArgumentType(args, at, 'table');
}

export function functionArgument(args: Value[], at: number): LuaFunction {
  const value = args[at];
  return value instanceof LuaFunction ? value : failOnArgumentType(args, at, 'function');
}

export function stringArgument(args: Value[], at: number, fallback?: string): string {
  return toText(args[at] ?? fallback) ?? failOnArgumentType(args, at, 'string');
}

export function numberArgument(args: Value[], at: number, fallback?: number): number {
  return toNumber(args[at] ?? fallback) ?? failOnArgumentType(args, at, 'number');
}

/** Truncates to 64 bits, as Lua does for positions in strings. */
export function longArgument(args: Value[], at: number, fallback?: number): number {
  return toInteger(numberArgument(args, at, fallback));
}

/** Truncates to 32 bits, as Lua does for counts and table indices. */
export function intArgument(args: Value[], at: number, fallback?: number): number {
  return longArgument(args, at, fallback) | 0;
}

export function optionArgument(
  args: Value[],
  at: number,
  options: readonly string[],
  fallback?: string,
): string {
  const option = stringArgument(args, at, fallback);
  if (!options.includes(option)) failOnArgument(at, `invalid option '${option}'`);
  return option;
}
