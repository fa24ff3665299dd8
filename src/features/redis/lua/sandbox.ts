/** Compiles scripts, and runs them among read-only globals. */

import { assert } from '../../../core/base/assert.ts';
import { saysEngineLimit } from '../../../core/base/error-texts.ts';
import { CJSON } from './codecs/cjson.ts';
import { CMSGPACK } from './codecs/cmsgpack.ts';
import { STRUCT } from './codecs/struct.ts';
import { compileChunk } from './compiler/compile.ts';
import { BASE, COROUTINE } from './library/base.ts';
import { type Members, readOnlyTableOf } from './library/define.ts';
import { BIT, mathLibrary } from './library/math.ts';
import { STRING } from './library/string.ts';
import { TABLE } from './library/table.ts';
import { call, protect } from './runtime/calls.ts';
import { type Meter, withMeter } from './runtime/meter.ts';
import { toText } from './runtime/numbers.ts';
import { environment } from './runtime/operators.ts';
import { running, type RunState } from './runtime/run-state.ts';
import { fail, LuaError, NATIVE_SITE, stack } from './runtime/stack.ts';
import { beforeZero } from './runtime/strings.ts';
import { firstOf, type LuaFunction, type LuaTable, type Value } from './runtime/values.ts';

export type Outcome<Success> =
  | { readonly kind: 'done'; readonly value: Success }
  /** A syntax error, or an error that the script did not catch. */
  | { readonly kind: 'error'; readonly error: LuaError }
  /**
   * The engine ran out of stack or of string length before the interpreter's own limits applied.
   * That may have interrupted a function of the host, so the caller must discard what the script did.
   */
  | { readonly kind: 'exhausted'; readonly reason: string };

export interface RunOptions {
  readonly meter: Meter;
  /** Globals for this run only. The sandbox must have been created with a value for each name. */
  readonly globals: Readonly<Record<string, Value>>;
  /** Gives the 32-bit seed of `math.random`. It is called at most once, and only if it is needed. */
  readonly seed: () => number;
  /** The run changes this object. Default: the state of a new interpreter. */
  readonly state?: RunState;
}

/** Compiles a script, which any sandbox can then run any number of times. */
export function compile(source: string, name: string, meter: Meter): Outcome<LuaFunction> {
  return guarded(meter, () => compileChunk(source, name));
}

export class Sandbox {
  private readonly globals: LuaTable;
  private readonly stringMetatable: LuaTable;
  private options: RunOptions | undefined;

  /** `hostGlobals` adds to the standard globals, or replaces them. Its tables must be read-only. */
  constructor(hostGlobals: Members) {
    const string = readOnlyTableOf(STRING);
    this.stringMetatable = readOnlyTableOf({ __index: string });
    this.globals = strictTableOf({
      ...BASE,
      string,
      table: readOnlyTableOf(TABLE),
      math: readOnlyTableOf(mathLibrary(() => this.options!.seed())),
      coroutine: readOnlyTableOf(COROUTINE),
      bit: readOnlyTableOf(BIT),
      struct: readOnlyTableOf(STRUCT),
      cjson: readOnlyTableOf(CJSON),
      cmsgpack: readOnlyTableOf(CMSGPACK),
      ...hostGlobals,
    });
    this.globals.set('_G', this.globals);
  }

  /** Returns the script's first result. Exceptions of the meter and of the host pass through. */
  run(script: LuaFunction, options: RunOptions): Outcome<Value> {
    assert(stack.depth === 0, 'a script cannot start while another one runs');
    environment.globals = this.globals;
    environment.stringMetatable = this.stringMetatable;
    this.options = options;
    running.state = options.state ?? {};
    for (const name in options.globals) this.globals.set(name, options.globals[name]);
    try {
      return guarded(options.meter, () => firstOf(call(script, [], NATIVE_SITE)));
    } finally {
      for (const name in options.globals) this.globals.set(name, false);
      this.options = undefined;
      running.state = {};
    }
  }
}

/** Calls a function, during a run, with other globals in place of the sandbox's. */
export function callAmong(globals: LuaTable, code: LuaFunction): void {
  const outer = environment.globals;
  environment.globals = globals;
  try {
    call(code, [], NATIVE_SITE);
  } finally {
    environment.globals = outer;
  }
}

/** Creates a read-only table in which reading a missing member is an error. */
export function strictTableOf(members: Members): LuaTable {
  const table = readOnlyTableOf(members);
  table.metatable = readOnlyTableOf({ __index: failOnUnknownGlobal });
  return table;
}

function failOnUnknownGlobal(args: Value[]): never {
  const name = toText(args[1]);
  if (name === undefined) {
    fail('Second argument to luaProtectedTableError must be a string or number');
  }
  fail(`Script attempted to access nonexistent global variable '${beforeZero(name)}'`);
}

function guarded<Success>(meter: Meter, action: () => Success): Outcome<Success> {
  const { depth, height } = stack;
  try {
    const value = withMeter(meter, () => protect(action));
    return value instanceof LuaError ? { kind: 'error', error: value } : { kind: 'done', value };
  } catch (error) {
    if (!(error instanceof RangeError && saysEngineLimit(error.message))) throw error;
    return { kind: 'exhausted', reason: error.message };
  } finally {
    stack.depth = depth;
    stack.height = height;
  }
}
