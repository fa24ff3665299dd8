/**
 * The commands with which a gateway fetches and releases a large reply. They check no rights: the
 * name of a reply contains the random nonce of its session, which only the sender knows.
 */

import { REPLIES_DATABASE } from '../../../../core/store/kv/model/format-constants.ts';
import { HIDDEN } from '../batch/hidden-commands.ts';
import type { ArgumentCursor } from '../model/argument-cursor.ts';
import { hiddenCommand, type Command, type Context } from '../model/command.ts';
import type { Reply } from '../model/reply.ts';

function fetch(args: ArgumentCursor, context: Context): Reply {
  const pieces = context.database(REPLIES_DATABASE).collection(args.next(), 'list');
  const at = args.integer();
  if (pieces === undefined || at < 0 || at >= pieces.size) return null;
  const [piece = null] = pieces.range(at, at + 1);
  return piece;
}

function release(args: ArgumentCursor, context: Context): Reply {
  return Number(context.database(REPLIES_DATABASE).delete(args.next()));
}

export const HELD_REPLY_COMMANDS: readonly Command[] = [
  hiddenCommand(HIDDEN.fetchReply, fetch),
  hiddenCommand(HIDDEN.releaseReply, release),
];
