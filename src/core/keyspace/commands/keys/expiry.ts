/** The commands that set and report TTLs. */

import { REPLIES_DATABASE } from '../../../kv/model/format-constants.js';
import { integerOf, optionOf } from '../../model/arguments.js';
import {
  NO_KEYS,
  readCommand,
  writeCommand,
  type Arguments,
  type Command,
  type Context,
  type Ttl,
} from '../../model/positional.js';
import { asCString, CommandError, syntaxError } from '../../model/errors.js';
import { OK, type Reply } from '../../model/reply.js';
import {
  MILLISECONDS,
  SECONDS,
  ttlOf,
  UNIX_MILLISECONDS,
  UNIX_SECONDS,
  type TimeFormat,
} from '../common/times.js';

/** `DB KEY [DB KEY ...]` deletes those of the keys that are overdue. A node sends it to itself (G14). */
export const SWEEP = 'omnikv.sweep';

const CONDITIONS = ['nx', 'xx', 'gt', 'lt'];
const MAX_QUOTED_BYTES = 1_024;

export const EXPIRY_COMMANDS: readonly Command[] = [
  expireCommand('expire', SECONDS),
  expireCommand('pexpire', MILLISECONDS),
  expireCommand('expireat', UNIX_SECONDS),
  expireCommand('pexpireat', UNIX_MILLISECONDS),
  writeCommand('persist', 2, (args, { db }) => {
    if (db.ttl(args[1]!) === undefined) return 0;
    db.expire(args[1]!, undefined);
    return 1;
  }),
  ttlCommand('ttl', SECONDS),
  ttlCommand('pttl', MILLISECONDS),
  ttlCommand('expiretime', UNIX_SECONDS),
  ttlCommand('pexpiretime', UNIX_MILLISECONDS),
  writeCommand(SWEEP, -3, sweep, { keys: NO_KEYS, isInternal: true }),
];

function expireCommand(name: string, format: TimeFormat): Command {
  return writeCommand(name, -3, (args, { db, wallMs }) => {
    const conditions = args.length > 3 ? conditionsOf(args) : undefined;
    const ttl = ttlOf(args[2]!, format, wallMs, name);
    const key = args[1]!;
    if (!db.has(key)) return 0;
    if (conditions !== undefined && !areMet(conditions, db.ttl(key), ttl)) return 0;
    if (ttl.ms > 0) db.expire(key, ttl);
    else db.delete(key);
    return 1;
  });
}

function areMet(conditions: ReadonlySet<string>, old: Ttl | undefined, ttl: Ttl): boolean {
  if (conditions.has(old === undefined ? 'xx' : 'nx')) return false;
  // Two absolute times are compared exactly. A key without a TTL lives for ever.
  const gainMs =
    old?.unixMs !== undefined && ttl.unixMs !== undefined
      ? ttl.unixMs - old.unixMs
      : ttl.ms - (old?.ms ?? Infinity);
  if (conditions.has('gt')) return gainMs > 0;
  return !conditions.has('lt') || gainMs < 0;
}

function conditionsOf(args: Arguments): ReadonlySet<string> {
  const conditions = new Set<string>();
  for (const option of args.slice(3)) {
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

function sweep(args: Arguments, context: Context): Reply {
  for (let at = 1; at + 1 < args.length; at += 2) {
    const db = integerOf(args[at]!);
    if (db < 0 || db > REPLIES_DATABASE) throw syntaxError();
    // A round deletes an overdue key when a command looks it up.
    context.database(db).has(args[at + 1]!);
  }
  return OK;
}

function ttlCommand(name: string, { unitMs, isAbsolute }: TimeFormat): Command {
  return readCommand(name, 2, (args, { db, wallMs }) => {
    const ttl = db.ttl(args[1]!);
    if (ttl === undefined) return db.has(args[1]!) ? -1 : -2;
    return Math.round((isAbsolute ? (ttl.unixMs ?? ttl.ms + Math.floor(wallMs)) : ttl.ms) / unitMs);
  });
}
