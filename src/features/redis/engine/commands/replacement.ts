/**
 * The commands with which `import --replace` stages keys, exchanges them, and drops the replaced ones.
 * Each write names the id of its replacement, so a client that was superseded changes nothing (G50).
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import {
  STAGING_LEASE_MS,
  STAGING_RENEWAL_MS,
  STAGING_TAKEOVER_MS,
} from '../../../../core/base/limits.ts';
import {
  REDIS_DATABASES,
  REPLACEMENT_DATABASE,
} from '../../../../core/store/kv/model/format-constants.ts';
import { isCollection } from '../../../../core/store/kv/redis/model/values.ts';
import {
  belongsToReplacement,
  PHASES,
  progressSettingOf,
  stagingOf,
  type Phase,
} from '../../../../core/store/kv/redis/replacement.ts';
import { HIDDEN } from '../batch/hidden-commands.ts';
import type { ArgumentCursor } from '../model/argument-cursor.ts';
import { hiddenCommand, type Command, type Context } from '../model/command.ts';
import { DiscardError, syntaxError } from '../model/errors.ts';
import { OK, type Reply } from '../model/reply.ts';
import { exchangeLibraries } from './functions/transfer.ts';
import { forgetImports } from './keys/databases.ts';
import { checkAdmin } from '../model/rights.ts';

interface Current {
  readonly phase: Phase;
  readonly id: ByteString;
  /** The client's description of the replacement, which the leader does not interpret. */
  readonly plan: ByteString;
  /** The time since the last renewal. */
  readonly idleMs: number;
}

function currentOf(context: Context): Current | undefined {
  checkAdmin(context.rights);
  const notes = context.database(REPLACEMENT_DATABASE);
  for (const phase of PHASES) {
    const record = notes.collection(phase, 'list');
    if (record?.size !== 2) continue;
    const idleMs = STAGING_LEASE_MS - (notes.ttl(phase)?.ms ?? STAGING_LEASE_MS);
    return { phase, id: record.at(0), plan: record.at(1), idleMs };
  }
  return undefined;
}

function requireStaging(id: ByteString, context: Context): Current {
  const current = currentOf(context);
  if (current?.id === id && current.phase === 'staging') return current;
  throw new DiscardError('ERR the staged keys have expired, or another command has dropped them');
}

function show(context: Context): Reply {
  const current = currentOf(context);
  return current === undefined ? null : [current.phase, current.id, current.plan];
}

function begin(args: ArgumentCursor, context: Context): Reply {
  const current = currentOf(context);
  if (current !== undefined && current.idleMs < STAGING_TAKEOVER_MS) return show(context);
  clear(context);
  const notes = context.database(REPLACEMENT_DATABASE);
  for (const [at, value] of args.rest().entries())
    notes.edit('staging', 'list', { kind: 'listInsert', at, value });
  notes.expire('staging', STAGING_LEASE_MS);
  return show(context);
}

function stage(args: ArgumentCursor, context: Context): Reply {
  const { idleMs } = requireStaging(args.next(), context);
  const notes = context.database(REPLACEMENT_DATABASE);
  if (idleMs >= STAGING_RENEWAL_MS / 2) notes.expire('staging', STAGING_LEASE_MS);
  if (args.accept('notes')) context.db = notes;
  else if (context.db.index < REDIS_DATABASES)
    context.db = context.database(stagingOf(context.db.index));
  return OK;
}

function exchange(args: ArgumentCursor, context: Context): Reply {
  requireStaging(args.next(), context);
  const prefix = args.next();
  const isNativeOnly = args.oneOf(['native', 'all']) === 'native';
  const databases = new Set<number>();
  while (args.hasNext()) databases.add(args.integer());
  if ([...databases].some((db) => db < 0 || db >= REDIS_DATABASES)) throw syntaxError();
  for (let db = 0; db < REDIS_DATABASES; db++)
    if (!databases.has(db)) context.database(stagingOf(db)).clear();
  const notes = context.database(REPLACEMENT_DATABASE);
  notes.expire('staging', undefined);
  notes.copy('staging', notes, 'exchanged');
  notes.delete('staging');
  exchangeLibraries(context);
  if (prefix === '' && !isNativeOnly) for (const db of databases) forgetImports(context, db);
  context.exchange({ databases: [...databases], prefix, isNativeOnly });
  return OK;
}

/** The phase must match, so a client that gives up never drops the result of an exchange that it missed. */
function end(args: ArgumentCursor, context: Context): Reply {
  const current = currentOf(context);
  const [id, phase] = [args.next(), args.oneOf(PHASES)];
  if (current?.id === id && current.phase === phase) clear(context);
  return show(context);
}

function clear(context: Context): void {
  for (let db = REPLACEMENT_DATABASE; belongsToReplacement(db); db++) context.database(db).clear();
}

/** The record is stored beside the settings, so it outlasts the keys. */
function progressKeyOf(args: ArgumentCursor, context: Context): ByteString {
  checkAdmin(context.rights);
  return progressSettingOf(args.next());
}

/** The rest of the transaction takes effect exactly if the record advances (G95). */
function advance(args: ArgumentCursor, context: Context): Reply {
  const key = progressKeyOf(args, context);
  const [expected, next] = [args.next(), args.next()];
  if ((context.setting(key) ?? '') !== expected)
    throw new DiscardError('CONFLICT another command has advanced the record');
  while (args.hasNext()) {
    const [value, type] = [context.db.peek(args.next()), args.next()];
    if (value !== undefined && !(isCollection(value) && value.type === type))
      throw new DiscardError('CONFLICT a guarded key has changed');
  }
  context.setSetting(key, next);
  return OK;
}

export const REPLACEMENT_COMMANDS: readonly Command[] = [
  hiddenCommand(HIDDEN.showReplacement, (_args, context) => show(context)),
  hiddenCommand(HIDDEN.beginReplacement, begin),
  hiddenCommand(HIDDEN.stage, stage),
  hiddenCommand(HIDDEN.exchange, exchange, { audited: true }),
  hiddenCommand(HIDDEN.endReplacement, end, { audited: true }),
  hiddenCommand(
    HIDDEN.readProgress,
    (args, context) => context.setting(progressKeyOf(args, context)) ?? '',
  ),
  hiddenCommand(HIDDEN.advanceProgress, advance),
];
