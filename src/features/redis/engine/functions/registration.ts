/** Runs the top level of a library, which can only register functions. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import {
  callAmong,
  LuaFunction,
  LuaTable,
  NO_VALUES,
  strictTableOf,
  toText,
  type Meter,
  type Value,
} from '../../lua/index.ts';
import { COMMON_MEMBERS, fail } from '../scripting/redis-library.ts';
import { FLAGS } from '../scripting/script.ts';

export interface Declaration {
  readonly name: ByteString;
  readonly description: ByteString | null;
  readonly flags: readonly string[];
}

interface Registration extends Declaration {
  readonly callback: LuaFunction;
}

export const VALID_NAME = /^\w+$/;
export const INVALID_NAME =
  'Library names can only contain letters, numbers, or underscores(_) and must be at least one character long';
const REGISTER = 'redis.register_function';

let onRegister: ((args: Value[]) => void) | undefined;

const API = strictTableOf({
  ...COMMON_MEMBERS,
  register_function: (args) => {
    if (onRegister === undefined) fail(`${REGISTER} can only be called on FUNCTION LOAD command`);
    onRegister(args);
    return NO_VALUES;
  },
});

/** As in Redis, the top level sees no other global, so each run of it has the same result. */
const GLOBALS = strictTableOf({ redis: API, server: API });

/** Returns the functions by their names in lower case. A run of the sandbox must be in progress. */
export function register(chunk: LuaFunction, meter: Meter): Map<ByteString, Registration> {
  const functions = new Map<ByteString, Registration>();
  onRegister = (args) => {
    const registration = args.length === 1 ? ofTable(args[0], meter) : ofPair(args);
    const { name } = registration;
    meter.charge(20 + name.length);
    meter.allocate(256 + name.length);
    if (!VALID_NAME.test(name)) fail(INVALID_NAME);
    if (functions.has(name.toLowerCase())) fail('Function already exists in the library');
    functions.set(name.toLowerCase(), registration);
  };
  try {
    callAmong(GLOBALS, chunk);
    return functions;
  } finally {
    onRegister = undefined;
  }
}

function ofPair(args: Value[]): Registration {
  if (args.length !== 2) fail(`wrong number of arguments to ${REGISTER}`);
  const name = toText(args[0]) ?? fail(`first argument to ${REGISTER} must be a string`);
  const [, callback] = args;
  if (!(callback instanceof LuaFunction)) fail(`second argument to ${REGISTER} must be a function`);
  return { name, callback, description: null, flags: [] };
}

function ofTable(table: Value, meter: Meter): Registration {
  if (!(table instanceof LuaTable)) {
    fail(
      `calling ${REGISTER} with a single argument is only applicable to Lua table (representing named arguments).`,
    );
  }
  let name: ByteString | undefined;
  let callback: LuaFunction | undefined;
  let description: ByteString | null = null;
  let flags: readonly string[] = [];
  for (let at = table.nextPosition(0); at >= 0; at = table.nextPosition(at + 1)) {
    meter.charge(8);
    const key = toText(table.keyAt(at))?.toLowerCase();
    const value = table.valueAt(at);
    const needs = (type: string): never =>
      fail(`${key} argument given to ${REGISTER} must be a ${type}`);
    if (key === undefined) fail(`named argument key given to ${REGISTER} is not a string`);
    else if (key === 'function_name') name = toText(value) ?? needs('string');
    else if (key === 'description') description = toText(value) ?? needs('string');
    else if (key === 'callback')
      callback = value instanceof LuaFunction ? value : needs('function');
    else if (key === 'flags') flags = flagsOf(value, meter);
    else fail(`unknown argument given to ${REGISTER}`);
  }
  if (name === undefined) fail(`${REGISTER} must get a function name argument`);
  if (callback === undefined) fail(`${REGISTER} must get a callback argument`);
  return { name, callback, description, flags };
}

function flagsOf(list: Value, meter: Meter): readonly string[] {
  if (!(list instanceof LuaTable))
    fail(`flags argument to ${REGISTER} must be a table representing function flags`);
  const given = new Set<string>();
  for (let at = 1; list.get(at) !== undefined; at++) {
    meter.charge(8);
    const flag = toText(list.get(at))?.toLowerCase() ?? '';
    if (!FLAGS.includes(flag)) fail('unknown flag given');
    given.add(flag);
  }
  return FLAGS.filter((flag) => given.has(flag));
}
