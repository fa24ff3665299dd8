/** Runs the Lua code of a script or a function for a command. */

import { assertRule } from '../../../../core/base/assert.ts';
import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { Sandbox, withMeter, type LuaFunction, type Value } from '../../lua/index.ts';
import type { ArgumentCursor } from '../model/argument-cursor.ts';
import type { Arguments } from '../model/command.ts';
import { CommandError, DiscardError } from '../model/errors.ts';
import type { Reply } from '../model/reply.ts';
import { keptStateOf } from './kept-state.ts';
import { redisGlobals, type Invocation } from './redis-library.ts';
import { replyOfFailure, replyOfValue } from './to-reply.ts';

export const WRITES_IN_READ = 'ERR Can not execute a script with write flag using *_ro command.';

let sandbox: Sandbox | undefined;
let invocation: Invocation | undefined;

/** Scripts run one at a time and keep no state in the sandbox, so all nodes of a process share one. */
export function sharedSandbox(): Sandbox {
  return (sandbox ??= new Sandbox(redisGlobals(() => invocation!)));
}

export function keyCountOf(args: ArgumentCursor, error?: string): number {
  const count = args.integer(error);
  if (count > args.left) {
    throw new CommandError("ERR Number of keys can't be greater than number of args");
  }
  if (count < 0) throw new CommandError("ERR Number of keys can't be negative");
  return count;
}

/** `name` identifies the code in errors. `globals` is called under the meter. */
export function runLua(
  code: LuaFunction,
  name: ByteString,
  args: Arguments,
  globals: () => Readonly<Record<string, Value>>,
  current: Invocation,
): Reply {
  const { context, variables } = current;
  // All scripts share the sandbox, so an inner one would see the state of the outer one.
  assertRule(invocation === undefined, 'G63', 'a script runs inside another');
  // SELECT and `redis.setresp` in a script do not affect its caller.
  const { db, protocol } = context;
  for (const argument of args) context.noteValue(argument.length);
  context.protocol = 2;
  invocation = current;
  try {
    return withMeter(context, () => {
      const engine = variables === undefined ? 'scripts' : 'functions';
      const seed = (): number => Math.floor(context.random() * 2 ** 32);
      const outcome = keptStateOf(context.node).withSettings(context.rights, engine, (state) => {
        state.addresses = variables?.addresses;
        return sharedSandbox().run(code, { meter: context, globals: globals(), seed, state });
      });
      if (outcome.kind === 'done') return replyOfValue(outcome.value, context);
      if (outcome.kind === 'error') return replyOfFailure(outcome.error, name, context);
      throw new DiscardError(
        `ERR the script reached a limit, and was discarded: ${outcome.reason}`,
      );
    });
  } finally {
    invocation = undefined;
    context.db = db;
    context.protocol = protocol;
  }
}
