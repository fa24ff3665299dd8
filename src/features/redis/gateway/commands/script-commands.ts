/** SCRIPT, which manages the scripts that the gateways share. */

import type { Arguments } from '../../engine/model/command.ts';
import { errorReply, OK, type Reply } from '../../engine/model/reply.ts';
import { checkScript } from '../../engine/scripting/script.ts';
import { sha1Of } from '../pipeline/script-bodies.ts';
import type { ClientState, GatewayCommand } from './client-state.ts';
import { unsupported, withSubcommands } from './subcommands.ts';

function load([, , body = '']: Arguments, { gateway, user }: ClientState): Reply | Promise<Reply> {
  const sha1 = sha1Of(body);
  const error = checkScript(body);
  if (error === undefined) {
    return gateway.sharedScripts.load(user, gateway.scripts.add(user, sha1, body)).then(() => sha1);
  }
  gateway.scripts.delete(user, sha1);
  return error;
}

/** A later command of the transaction may call the script, before SCRIPT LOAD itself has run. */
function loadEarly(
  [, subcommand = '', body = '']: Arguments,
  { gateway, user }: ClientState,
): void {
  if (subcommand.toLowerCase() === 'load') gateway.scripts.add(user, sha1Of(body), body);
}

async function exists(args: Arguments, { gateway, user }: ClientState): Promise<Reply> {
  const sha1s = args.slice(2).map((sha1) => sha1.toLowerCase());
  const shared = new Set(await gateway.sharedScripts.find(user, sha1s));
  return sha1s.map((sha1) =>
    Number(shared.has(sha1) || gateway.scripts.get(user, sha1) !== undefined),
  );
}

function hasFlushMode(args: Arguments): boolean {
  return args.length === 2 || (args.length === 3 && /^a?sync$/i.test(args[2]!));
}

function flush(args: Arguments, { gateway, user }: ClientState): Reply | Promise<Reply> {
  if (!hasFlushMode(args)) return errorReply('ERR SCRIPT FLUSH only support SYNC|ASYNC option');
  return gateway.sharedScripts.flush(user).then(() => OK);
}

/** A script is one step with a budget, so no client ever sees one running. */
function kill(): Reply {
  return errorReply('NOTBUSY No scripts in execution right now.');
}

function debug([, , mode = '']: Arguments): Reply {
  return mode.toLowerCase() === 'no' ? OK : unsupported('the Lua debugger');
}

export const SCRIPT_CACHE_COMMANDS: readonly GatewayCommand[] = [
  {
    ...withSubcommands('script', {
      load: { arity: 3, usage: '<script>', run: load },
      exists: { arity: -3, usage: '<sha1> ...', run: exists },
      flush: { arity: -2, usage: '[ASYNC|SYNC]', run: flush },
      kill: { arity: 2, run: kill },
      debug: { arity: 3, usage: 'NO', run: debug },
    }),
    audited: ['flush'],
    beforeExec: loadEarly,
  },
];
