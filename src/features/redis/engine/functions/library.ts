/** A compiled library of functions. */

import {
  arrayOfBytes,
  readByteString,
  type ByteString,
} from '../../../../core/base/codec/byte-string.ts';
import {
  call,
  compile,
  LuaFunction,
  LuaTable,
  NATIVE_SITE,
  withJournal,
  type Meter,
} from '../../lua/index.ts';
import type { ArgumentCursor } from '../model/argument-cursor.ts';
import type { Context } from '../model/command.ts';
import { asCString, CommandError, replyOfError } from '../model/errors.ts';
import type { Reply } from '../model/reply.ts';
import { keptStateOf } from '../scripting/kept-state.ts';
import { runLua, sharedSandbox } from '../scripting/run.ts';
import {
  CompilationMeter,
  MAX_SHEBANG_BYTES,
  reasonOfFailure,
  wordsOf,
} from '../scripting/script.ts';
import { messageOf } from '../scripting/to-reply.ts';
import type { TopLevel } from '../scripting/variables.ts';
import { INVALID_NAME, register, VALID_NAME, type Declaration } from './registration.ts';

const NO_GLOBALS = { KEYS: undefined, ARGV: undefined };

export class Library {
  readonly name: ByteString;
  /** The keys are the names in lower case. */
  readonly functions = new Map<ByteString, Declaration>();
  /** An upper bound for the memory of the code and of what its top level creates. */
  readonly sizeBytes: number;
  readonly #chunk: LuaFunction;

  /** Throws a `CommandError` if the code is invalid or too large. */
  constructor(given: ByteString, outer?: Meter) {
    const meter = new CompilationMeter(outer, tooCostly);
    meter.allocate(given.length);
    // The argument is a slice of its batch, which the constants of the library would keep alive.
    const code = readByteString(arrayOfBytes(given));
    this.name = nameOfLibrary(code);
    const compiled = compile(code.slice(code.indexOf('\n')), '@user_function', meter);
    if (compiled.kind !== 'done')
      throw new CommandError(`ERR Error compiling function: ${reasonOfFailure(compiled)}`);
    this.#chunk = compiled.value;
    const declare = new LuaFunction(() => {
      for (const [key, { name, description, flags }] of register(this.#chunk, meter))
        this.functions.set(key, { name, description, flags });
      return undefined;
    });
    const outcome = sharedSandbox().run(declare, { meter, globals: {}, seed: () => 0 });
    if (outcome.kind !== 'done') {
      const reason = outcome.kind === 'error' ? messageOf(outcome.error.value) : outcome.reason;
      throw new CommandError(
        `ERR Error registering functions: ${asCString(reason, MAX_SHEBANG_BYTES)}`,
      );
    }
    if (this.functions.size === 0) throw new CommandError('ERR No functions registered');
    this.sizeBytes = meter.sizeBytes;
  }

  /** Calls the function with the user's variables. The remaining arguments begin with the keys. */
  call(key: ByteString, args: ArgumentCursor, keyCount: number, context: Context): Reply {
    const { name, flags } = this.functions.get(key)!;
    const isReadOnly = flags.includes('no-writes');
    const startBytes = context.allocatedBytes;
    return keptStateOf(context.node).withVariables(context.rights, this, (variables, changes) => {
      const main = new LuaFunction(() => {
        const { callbacks } = (variables.topLevel ??= this.#runTopLevel(context));
        // The top level has the same result in every run, so an undone call need not repeat it.
        return withJournal(changes, () => {
          const lists = [args.take(keyCount), args.rest()].map(
            (texts) => new LuaTable(texts.map((text) => variables.admit(text))),
          );
          return call(callbacks.get(key), lists, NATIVE_SITE);
        });
      });
      const invocation = { context, isReadOnly, variables };
      try {
        return runLua(main, name, args.all, () => NO_GLOBALS, invocation);
      } finally {
        variables.noteCall(context.allocatedBytes - startBytes);
      }
    });
  }

  #runTopLevel(context: Context): TopLevel {
    const startBytes = context.allocatedBytes;
    const functions = register(this.#chunk, context);
    const callbacks = new Map(Array.from(functions, ([key, { callback }]) => [key, callback]));
    return { chunk: this.#chunk, callbacks, sizeBytes: context.allocatedBytes - startBytes };
  }
}

function tooCostly(limit: string): CommandError {
  return new CommandError(
    `ERR FUNCTION LOAD timeout: compiling the library and running its top level needs more than ${limit}`,
  );
}

/** Returns the first line and the reason if FUNCTION LOAD would reject the code. */
export function checkLibrary(code: ByteString): string | undefined {
  try {
    new Library(code);
    return undefined;
  } catch (error) {
    const [line] = asCString(code).split('\n');
    return `the function library ${JSON.stringify(line)}: ${replyOfError(error).text}`;
  }
}

/** Reads the first line, such as `#!lua name=shop`. Throws a `CommandError` if it is invalid. */
export function nameOfLibrary(code: ByteString): ByteString {
  if (!code.startsWith('#!')) throw new CommandError('ERR Missing library metadata');
  const end = code.slice(0, MAX_SHEBANG_BYTES).indexOf('\n');
  const words = end < 0 ? undefined : wordsOf(code.slice(0, end));
  if (words === undefined) throw new CommandError('ERR Invalid library metadata');
  let name: ByteString | undefined;
  for (const word of words.slice(1)) {
    if (!/^name=/i.test(word)) throw new CommandError(`ERR Invalid metadata value given: ${word}`);
    if (name !== undefined)
      throw new CommandError('ERR Invalid metadata value, name argument was given multiple times');
    name = word.slice('name='.length);
  }
  if (name === undefined) throw new CommandError('ERR Library name was not given');
  if (!VALID_NAME.test(name)) throw new CommandError(`ERR ${INVALID_NAME}`);
  const engine = words[0]!.slice('#!'.length);
  if (engine.toLowerCase() !== 'lua') throw new CommandError(`ERR Engine '${engine}' not found`);
  return name;
}
