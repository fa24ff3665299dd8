/** EVAL, EVALSHA and their read-only forms. SCRIPT belongs to the gateway, which keeps the bodies. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { LuaTable } from '../../lua/index.ts';
import type { ArgumentCursor } from '../model/argument-cursor.ts';
import { countedKeys, type Command, type Context } from '../model/command.ts';
import { CommandError, MissingScript } from '../model/errors.ts';
import type { Reply } from '../model/reply.ts';
import { keyCountOf, runLua, WRITES_IN_READ } from './run.ts';
import { compileScript, type Script } from './script.ts';
import { cachePerNode } from './compiled-scripts.ts';
import { SHA1_LENGTH, sha1Hex } from './sha1.ts';

export const SCRIPT_COMMANDS: readonly Command[] = [
  scriptCommand('eval', 'evalsha', 'body', 'script'),
  scriptCommand('evalsha', 'eval', 'sha1', 'script'),
  scriptCommand('eval_ro', 'evalsha_ro', 'body', 'read'),
  scriptCommand('evalsha_ro', 'eval_ro', 'sha1', 'read'),
];

const cacheOf = cachePerNode<Script>();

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
      throw new CommandError(WRITES_IN_READ);
    }
    const isReadOnly = access === 'read' || script.intent === 'reads';
    const globals = () => ({
      KEYS: new LuaTable(args.take(keyCount)),
      ARGV: new LuaTable(args.rest()),
    });
    return runLua(script.code, sha1, args.all, globals, { context, isReadOnly });
  };
  return {
    name,
    arity: -3,
    access,
    ...countedKeys(2),
    countsSubscribers: true,
    runsLua: true,
    script: { takes, twin },
    isBannedInScripts: true,
    run,
  };
}

/** Returns the beginning of a script that the node has cached. */
export function excerptOfScript(node: object, sha1: ByteString): ByteString | undefined {
  return cacheOf(node).get(sha1.toLowerCase())?.excerpt;
}

function scriptOf(sha1: ByteString, body: ByteString | undefined, context: Context): Script {
  const cache = cacheOf(context.node);
  let script = cache.get(sha1);
  if (script === undefined) {
    if (body === undefined) throw new MissingScript();
    script = compileScript(body, context);
    cache.add(sha1, script);
  }
  return script;
}
