/** The commands that set and report TTLs. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import { REPLIES_DATABASE } from '../../../../../core/store/kv/model/format-constants.ts';
import { HIDDEN } from '../../batch/hidden-commands.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { optionOf } from '../../model/arguments.ts';
import {
  hiddenCommand,
  readCommand,
  writeCommand,
  type Command,
  type Context,
  type Ttl,
} from '../../model/command.ts';
import { asCString, CommandError, syntaxError } from '../../model/errors.ts';
import { OK, type Reply } from '../../model/reply.ts';
import { deleteKey } from '../common/events.ts';
import {
  MILLISECONDS,
  SECONDS,
  timeOf,
  ttlOf,
  UNIX_MILLISECONDS,
  UNIX_SECONDS,
  type TimeFormat,
} from '../common/times.ts';

export const CONDITIONS = ['nx', 'xx', 'gt', 'lt'];
const MAX_QUOTED_BYTES = 1_024;

export const EXPIRY_COMMANDS: readonly Command[] = [
  expireCommand('expire', SECONDS),
  expireCommand('pexpire', MILLISECONDS),
  expireCommand('expireat', UNIX_SECONDS),
  expireCommand('pexpireat', UNIX_MILLISECONDS),
  // PERSIST key
  writeCommand('persist', 2, (args, context) => Number(persistKey(context, args.next())), {
    hints: ['fast', 'RW update'],
  }),
  ttlCommand('ttl', SECONDS),
  ttlCommand('pttl', MILLISECONDS),
  ttlCommand('expiretime', UNIX_SECONDS),
  ttlCommand('pexpiretime', UNIX_MILLISECONDS),
  hiddenCommand(HIDDEN.sweep, sweep),
];

/** Gives a key that exists a TTL, or deletes it if the time has passed. */
export function expireKey(context: Context, key: ByteString, ttl: Ttl): void {
  if (ttl.ms <= 0) deleteKey(context, key);
  else {
    context.db.expire(key, ttl);
    context.notify('generic', 'expire', key);
  }
}

/** Removes a key's TTL, and returns whether it had one. */
export function persistKey(context: Context, key: ByteString): boolean {
  if (context.db.ttl(key) === undefined) return false;
  context.db.expire(key, undefined);
  context.notify('generic', 'persist', key);
  return true;
}

/** EXPIRE key seconds [NX | XX | GT | LT], and likewise PEXPIRE, EXPIREAT and PEXPIREAT */
function expireCommand(name: string, format: TimeFormat): Command {
  return writeCommand(
    name,
    -3,
    (args, context) => {
      const { db, wallMs } = context;
      const key = args.next();
      const time = args.next();
      const conditions = args.hasNext() ? conditionsOf(args) : undefined;
      const ttl = ttlOf(time, format, wallMs, name);
      if (!db.has(key)) return 0;
      if (conditions !== undefined && !areMet(conditions, db.ttl(key), ttl)) return 0;
      expireKey(context, key, ttl);
      return 1;
    },
    { hints: ['fast', 'RW update'] },
  );
}

export function areMet(conditions: ReadonlySet<string>, old: Ttl | undefined, ttl: Ttl): boolean {
  if (conditions.has(old === undefined ? 'xx' : 'nx')) return false;
  // Two absolute times are compared exactly. A key without a TTL never expires.
  const gainMs =
    old?.unixMs !== undefined && ttl.unixMs !== undefined
      ? ttl.unixMs - old.unixMs
      : ttl.ms - (old?.ms ?? Infinity);
  if (conditions.has('gt')) return gainMs > 0;
  return !conditions.has('lt') || gainMs < 0;
}

function conditionsOf(args: ArgumentCursor): ReadonlySet<string> {
  const conditions = new Set<string>();
  for (const option of args.rest()) {
    const condition = optionOf(option);
    if (!CONDITIONS.includes(condition)) {
      throw new CommandError(`ERR Unsupported option ${asCString(option, MAX_QUOTED_BYTES)}`);
    }
    conditions.add(condition);
  }
  if (conditions.has('nx') && conditions.size > 1) {
    throw new CommandError('ERR NX and XX, GT or LT options at the same time are not compatible');
  }
  if (conditions.has('gt') && conditions.has('lt')) {
    throw new CommandError('ERR GT and LT options at the same time are not compatible');
  }
  return conditions;
}

function sweep(args: ArgumentCursor, context: Context): Reply {
  while (args.left >= 2) {
    const db = args.integer();
    if (db < 0 || db > REPLIES_DATABASE) throw syntaxError();
    // A round deletes an overdue key when a command looks it up.
    context.database(db).has(args.next());
  }
  return OK;
}

/** TTL key, and likewise PTTL, EXPIRETIME and PEXPIRETIME */
function ttlCommand(name: string, format: TimeFormat): Command {
  return readCommand(
    name,
    2,
    (args, { db, wallMs }) => {
      const key = args.next();
      const ttl = db.ttl(key);
      if (ttl === undefined) return db.has(key) ? -1 : -2;
      return Math.round(timeOf(ttl, format, wallMs));
    },
    { hints: ['fast'] },
  );
}
