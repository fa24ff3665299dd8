/**
 * The commands with which a gateway verifies passwords and finds the other gateways.
 *
 * The gateways of one group announce themselves in the hidden database, each under the key
 * `gateway GROUP ADDRESS` with a TTL. The value is a rank that exceeds those of the gateways that were
 * there before, so all gateways agree on which has served the longest.
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { SUBSCRIPTIONS_DATABASE } from '../../../../core/store/kv/model/format-constants.ts';
import { HIDDEN } from '../batch/hidden-commands.ts';
import type { ArgumentCursor } from '../model/argument-cursor.ts';
import { hiddenCommand, type Command, type Context } from '../model/command.ts';
import { DiscardError } from '../model/errors.ts';
import type { Reply } from '../model/reply.ts';
import { checkWriter, commonRights } from '../model/rights.ts';
import { hiddenKeys } from './pubsub.ts';

function logIn(args: ArgumentCursor, context: Context): Reply {
  const login = context.logIn(args.next(), args.next());
  if (login === undefined) return null;
  const rights = commonRights(login.rights, context.rights);
  if (rights === undefined)
    throw new DiscardError("NOPERM this user's prefix is outside that of the gateway's credential");
  return [login.serial, rights.db ?? -1, rights.prefixes[0]!.length];
}

function gatewaysOf(context: Context, group: ByteString): { address: ByteString; rank: number }[] {
  const db = context.database(SUBSCRIPTIONS_DATABASE);
  const prefix = `gateway ${group} `;
  return hiddenKeys(context, prefix)
    .filter((key) => db.has(key))
    .map((key) => ({ address: key.slice(prefix.length), rank: Number(db.string(key)) }))
    .sort((a, b) => a.rank - b.rank);
}

function list(group: ByteString, context: Context): Reply {
  return gatewaysOf(context, group)
    .map(({ address }) => address)
    .join(' ');
}

function announce(args: ArgumentCursor, context: Context): Reply {
  const group = args.next();
  const address = args.next();
  // All users are sent to this gateway, so its credential must cover all of their rights.
  checkWriter(context.rights);
  context.checkRights('');
  const db = context.database(SUBSCRIPTIONS_DATABASE);
  const key = `gateway ${group} ${address}`;
  const ttlMs = args.integer();
  if (ttlMs <= 0) db.delete(key);
  else if (db.has(key)) db.expire(key, ttlMs);
  else db.set(key, String((gatewaysOf(context, group).at(-1)?.rank ?? 0) + 1), ttlMs);
  return list(group, context);
}

export const GATEWAY_SERVICES: readonly Command[] = [
  hiddenCommand(HIDDEN.logIn, logIn),
  hiddenCommand(HIDDEN.listGateways, (args, context) => list(args.next(), context)),
  hiddenCommand(HIDDEN.announceGateway, announce),
];
