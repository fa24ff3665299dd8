/** SLOWLOG, and the commands with which a gateway reads and resets the leader's counters. */

import { HIDDEN } from '../batch/hidden-commands.ts';
import type { ArgumentCursor } from '../model/argument-cursor.ts';
import { integerFrom } from '../model/arguments.ts';
import {
  hiddenCommand,
  NO_KEYS,
  readCommand,
  type Command,
  type Context,
} from '../model/command.ts';
import { asCString, CommandError } from '../model/errors.ts';
import { OK, type Reply } from '../model/reply.ts';
import { checkDatabase, checkWriter } from '../model/rights.ts';
import { currentValue, STORED_SETTINGS } from '../model/stored-settings.ts';
import { statisticsOf, type NodeStatistics } from '../statistics/node-statistics.ts';
import { MAX_LOGGED_ARGUMENTS, shorten, type SlowCommand } from '../statistics/slow-log.ts';

/** A word that the gateway has shortened fits, with its note. */
const MAX_WORD_BYTES = 160;
const DEFAULT_COUNT = 10;
const ENTRY_WORK = 5;
const LISTED_ENTRY_WORK = 200;
/** The leader does not know the connection of a command. Redis writes an unknown address like this. */
const UNKNOWN_ADDRESS = '?:0';
const HELP = [
  'SLOWLOG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:',
  'GET [<count>]',
  'LEN',
  'RESET',
  'HELP',
];

/** SLOWLOG GET [count] | LEN | RESET | HELP */
function slowLog(args: ArgumentCursor, context: Context): Reply {
  const log = statisticsOf(context.node).slowLog;
  const subcommand = args.next();
  const option = subcommand.toLowerCase();
  if (option === 'help') return HELP.map((text) => ({ kind: 'status', text }));
  log.trim(currentValue(STORED_SETTINGS.maxSlowCount, context));
  context.charge(ENTRY_WORK * log.length);
  if (option === 'reset') {
    log.reset(context);
    return OK;
  }
  const entries = log.visibleTo(context);
  if (option === 'len') return entries.length;
  if (args.left > 1) {
    throw new CommandError(
      `ERR unknown subcommand or wrong number of arguments for '${asCString(subcommand)}'. Try SLOWLOG HELP.`,
    );
  }
  const count = args.hasNext()
    ? integerFrom(-1, args.next(), 'ERR count should be greater than or equal to -1')
    : DEFAULT_COUNT;
  const listed = count < 0 ? entries : entries.slice(0, count);
  context.charge(LISTED_ENTRY_WORK * listed.length);
  return listed.map(describe);
}

function describe({ id, unixMs, durationMs, args, userName }: SlowCommand): Reply {
  const seconds = Math.floor(unixMs / 1_000);
  return [id, seconds, Math.round(durationMs * 1_000), args, UNKNOWN_ADDRESS, userName];
}

function logSlow(args: ArgumentCursor, context: Context): Reply {
  const threshold = context.setting(STORED_SETTINGS.slowerThanMs.key);
  const durationMs = args.integer() / 1_000;
  if (durationMs >= STORED_SETTINGS.slowerThanMs.valueFrom(threshold)) {
    const { user, rights, wallMs: unixMs } = context;
    const words = args.rest().slice(0, MAX_LOGGED_ARGUMENTS);
    const caller = { user, rights, userName: rights.userName ?? 'default' };
    statisticsOf(context.node).slowLog.add(
      { ...caller, unixMs, durationMs, args: words.map((word) => shorten(word, MAX_WORD_BYTES)) },
      currentValue(STORED_SETTINGS.maxSlowCount, context),
    );
  }
  return threshold ?? null;
}

export function checkAllKeys(context: Context): void {
  context.checkRights('');
  // A user who is restricted to one database fails at least one of these two checks.
  for (const db of [0, 1]) checkDatabase(context.rights, db);
}

/** The counters show what all users do, so they need the right to read every key (G39). */
function countersOf(context: Context): NodeStatistics {
  checkAllKeys(context);
  return statisticsOf(context.node);
}

function lookupCounts(_args: ArgumentCursor, context: Context): Reply {
  const { hitCount, missCount, expiredCount } = countersOf(context);
  return [hitCount, missCount, expiredCount];
}

function callCounts(_args: ArgumentCursor, context: Context): Reply {
  const counts = countersOf(context).commands.used();
  context.charge(LISTED_ENTRY_WORK * counts.length);
  return counts
    .map(([name, { calls, durationMs, failedCalls }]) => {
      return `${name} ${calls} ${Math.round(durationMs * 1_000)} ${failedCalls}\n`;
    })
    .join('');
}

function resetCounts(_args: ArgumentCursor, context: Context): Reply {
  checkWriter(context.rights);
  countersOf(context).reset();
  return OK;
}

export const SLOWLOG_COMMAND = readCommand('slowlog', -2, slowLog, {
  keys: NO_KEYS,
  isBannedInScripts: true,
  subcommands: { get: -2, len: 2, reset: 2, help: 2 },
  audited: ['reset'],
  hints: ['@admin'],
});

export const COUNTER_SERVICES: readonly Command[] = [
  hiddenCommand(HIDDEN.lookupCounts, lookupCounts),
  hiddenCommand(
    HIDDEN.expiredFieldCount,
    (_args, context) => countersOf(context).expiredFieldCount,
  ),
  hiddenCommand(HIDDEN.callCounts, callCounts),
  hiddenCommand(HIDDEN.logSlow, logSlow),
  hiddenCommand(HIDDEN.resetCounts, resetCounts),
];
