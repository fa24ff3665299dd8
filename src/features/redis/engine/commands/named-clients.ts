/**
 * The named clients of all gateways, for CLIENT LIST. Each gateway has a hash with a TTL in the hidden
 * database, under the key `clients GATEWAY PREFIXES`, with the prefixes of its credential. The
 * hash maps `USER ID` to the time of the connection and the client's line.
 */

import { SUBSCRIPTIONS_DATABASE } from '../../../../core/store/kv/model/format-constants.ts';
import {
  includesPrefixes,
  keyOfPrefixes,
  splitPrefixes,
} from '../../../../core/store/kv/model/prefixes.ts';
import { HIDDEN } from '../batch/hidden-commands.ts';
import type { ArgumentCursor } from '../model/argument-cursor.ts';
import { hiddenCommand, type Command, type Context } from '../model/command.ts';
import { DiscardError } from '../model/errors.ts';
import type { Reply } from '../model/reply.ts';
import { hiddenKeys } from './pubsub.ts';

/** The lines of one gateway. Its hash may have twice this size, with the fields and their overhead. */
export const MAX_NAMED_CLIENT_BYTES = 8 * 1_024 * 1_024;
const GATEWAY_ID = /^[\da-f]{24}$/;
const KEY = /^clients (\S+) (.*)$/s;
const CLIENT_WORK = 30;

function record(args: ArgumentCursor, context: Context): Reply {
  const gateway = args.next();
  const ttlMs = args.integer();
  const isReplacement = args.oneOf(['update', 'replace']) === 'replace';
  if (!GATEWAY_ID.test(gateway) || ttlMs < 1) throw new DiscardError('ERR syntax error');
  const db = context.database(SUBSCRIPTIONS_DATABASE);
  const key = `clients ${gateway} ${keyOfPrefixes(context.rights.prefixes)}`;
  const count = db.collection(key, 'hash')?.size ?? 0;
  if (isReplacement) db.delete(key);
  while (args.hasNext()) {
    const field = `${args.integer()} ${args.integer()}`;
    const sinceMs = context.wallMs - args.integer();
    const line = args.next();
    if (line.includes('\n')) throw new DiscardError('ERR syntax error');
    if (line !== '') db.edit(key, 'hash', { kind: 'hashPut', field, value: `${sinceMs} ${line}` });
    else if (db.has(key)) db.edit(key, 'hash', { kind: 'hashRemove', field });
  }
  if ((db.collection(key, 'hash')?.sizeBytes ?? 0) > 2 * MAX_NAMED_CLIENT_BYTES) {
    throw new DiscardError('ERR the list of clients is too large');
  }
  db.expire(key, ttlMs);
  return count;
}

/** A user sees its own clients, and a gateway's own client sees those within its prefixes (G39). */
function list(args: ArgumentCursor, context: Context): Reply {
  const ownGateway = args.next();
  const { user, rights, wallMs } = context;
  const db = context.database(SUBSCRIPTIONS_DATABASE);
  let lines = '';
  for (const key of hiddenKeys(context, 'clients ')) {
    const [, gateway, joined = ''] = KEY.exec(key) ?? [];
    if (gateway === ownGateway) continue;
    if (user === 0 && !includesPrefixes(rights.prefixes, splitPrefixes(joined))) continue;
    for (const [field, value] of db.collection(key, 'hash')?.entries() ?? []) {
      context.charge(CLIENT_WORK + (value.length >> 4));
      const [owner, id] = field.split(' ');
      if (user !== 0 && Number(owner) !== user) continue;
      context.allocate(value.length);
      const space = value.indexOf(' ');
      const ageMs = Math.max(0, wallMs - Number(value.slice(0, space)));
      lines += `${gateway!} ${id!} ${ageMs}${value.slice(space)}\n`;
    }
  }
  return lines;
}

export const NAMED_CLIENT_SERVICES: readonly Command[] = [
  hiddenCommand(HIDDEN.recordClients, record),
  hiddenCommand(HIDDEN.listClients, list),
];
