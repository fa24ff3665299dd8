/** EVAL, EVALSHA and their read-only forms. SCRIPT belongs to the gateway, which keeps the bodies. */

import type { ByteString } from '../../../base/codec/byte-string.js';
import { LuaTable, Sandbox, withMeter } from '../../lua/index.js';
import type { ArgumentCursor } from '../model/argument-cursor.js';
import { countedKeys, type Command, type Context } from '../model/command.js';
import { CommandError, DiscardError, MissingScript } from '../model/errors.js';
import type { Reply } from '../model/reply.js';
import { redisGlobals, type Invocation } from './redis-library.js';
import { compileScript, type Script } from './script.js';
import { CompiledScripts } from './compiled-scripts.js';
import { sha1Hex } from './sha1.js';
import { replyOfFailure, replyOfValue } from './to-reply.js';

const SHA1_LENGTH = 40;

export const SCRIPT_COMMANDS: readonly Command[] = [
  scriptCommand('eval', 'evalsha', 'body', 'script'),
  scriptCommand('evalsha', 'eval', 'sha1', 'script'),
  scriptCommand('eval_ro', 'evalsha_ro', 'body', 'read'),
  scriptCommand('evalsha_ro', 'eval_ro', 'sha1', 'read'),
];

const caches = new WeakMap<object, CompiledScripts>();

// Scripts run one at a time and cannot change the sandbox, so all nodes of a process share one.
let sandbox: Sandbox | undefined;
let invocation: Invocation | undefined;

/** EVAL script numkeys [key ...] [arg ...], and EVALSHA with the script's SHA-1 in its place */
function scriptCommand(
  name: string,
  twin: string,
  takes: 'body' | 'sha1',
  access: 'script' | 'read',
): Command {
  const run = (args: ArgumentCursor, context: Context): Reply => {
    const given = args.next();
    if (takes === 'sha1' && given.length !== SHA1_LENGTH) {
      throw new CommandError('NOSCRIPT No matching script. Please use EVAL.');
    }
    const keyCount = keyCountOf(args);
    const sha1 = takes === 'sha1' ? given.toLowerCase() : sha1Hex(given, context);
    const script = scriptOf(sha1, takes === 'body' ? given : undefined, context);
    if (access === 'read' && script.intent === 'writes') {
      throw new CommandError('ERR Can not execute a script with write flag using *_ro command.');
    }
    const isReadOnly = access === 'read' || script.intent === 'reads';
    return execute(script, sha1, args, keyCount, { context, isReadOnly });
  };
  return {
    name,
    arity: -3,
    access,
    ...countedKeys(2),
    countsSubscribers: true,
    script: { takes, twin },
    isBannedInScripts: true,
    run,
  };
}

/** Returns the beginning of a script that the node has cached. */
export function excerptOfScript(node: object, sha1: ByteString): ByteString | undefined {
  return caches.get(node)?.get(sha1.toLowerCase())?.excerpt;
}

function keyCountOf(args: ArgumentCursor): number {
  const count = args.integer();
  if (count > args.left) {
    throw new CommandError("ERR Number of keys can't be greater than number of args");
  }
  if (count < 0) throw new CommandError("ERR Number of keys can't be negative");
  return count;
}

function scriptOf(sha1: ByteString, body: ByteString | undefined, context: Context): Script {
  let cache = caches.get(context.node);
  if (cache === undefined) caches.set(context.node, (cache = new CompiledScripts()));
  let script = cache.get(sha1);
  if (script === undefined) {
    if (body === undefined) throw new MissingScript();
    script = compileScript(body, context);
    cache.add(sha1, script);
  }
  return script;
}

function execute(
  script: Script,
  sha1: ByteString,
  args: ArgumentCursor,
  keyCount: number,
  current: Invocation,
): Reply {
  const lua = (sandbox ??= new Sandbox(redisGlobals(() => invocation!)));
  const { context } = current;
  // SELECT and `redis.setresp` in a script do not affect its caller.
  const { db, protocol } = context;
  context.protocol = 2;
  invocation = current;
  for (const argument of args.all) context.noteValue(argument.length);
  try {
    return withMeter(context, () => {
      const outcome = lua.run(script.code, {
        meter: context,
        globals: {
          KEYS: new LuaTable(args.take(keyCount)),
          ARGV: new LuaTable(args.rest()),
        },
        seed: () => Math.floor(context.random() * 2 ** 32),
      });
      if (outcome.kind === 'done') return replyOfValue(outcome.value, context);
      if (outcome.kind === 'error') return replyOfFailure(outcome.error, sha1, context);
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
