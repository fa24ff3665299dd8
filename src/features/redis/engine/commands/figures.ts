/** The leader's figures for a gateway's INFO and CONFIG GET. */

import { EVICTION_POLICIES } from '../../../../core/store/kv/model/eviction.ts';
import { REDIS_DATABASES } from '../../../../core/store/kv/model/format-constants.ts';
import { EVICTED_SETTING } from '../../../../core/store/kv/redis/eviction.ts';
import { HIDDEN } from '../batch/hidden-commands.ts';
import { hiddenCommand, type Command, type Context, type Database } from '../model/command.ts';
import type { Reply } from '../model/reply.ts';
import { mayUseDatabase } from '../model/rights.ts';
import { currentValue, STORED_SETTINGS } from '../model/stored-settings.ts';

const NO_KEYS = { keyCount: 0, expiringCount: 0, expiringHashCount: 0 };

/** A user with a database sees the others as empty. */
function countsOfAll(context: Context): ReturnType<Database['counts']>[] {
  const all = [];
  for (let db = 0; db < REDIS_DATABASES; db++)
    all.push(mayUseDatabase(context.rights, db) ? context.database(db).counts() : NO_KEYS);
  return all;
}

function keyCounts(context: Context): Reply {
  const counts: number[] = [];
  for (const { keyCount, expiringCount } of countsOfAll(context))
    counts.push(keyCount, expiringCount);
  return counts;
}

function expiringHashCounts(context: Context): Reply {
  return countsOfAll(context).map(({ expiringHashCount }) => expiringHashCount);
}

function eviction(context: Context): Reply {
  const policies = currentValue(STORED_SETTINGS.policies, context);
  const numbers = Array.from({ length: REDIS_DATABASES }, (_, db) =>
    EVICTION_POLICIES.indexOf(policies.get(db) ?? 'noeviction'),
  );
  return [Number(context.setting(EVICTED_SETTING) ?? 0), ...numbers];
}

export const FIGURE_COMMANDS: readonly Command[] = [
  hiddenCommand(HIDDEN.usage, (_args, { usage }) => [usage.usedBytes, usage.quotaBytes ?? 0]),
  hiddenCommand(HIDDEN.keyCounts, (_args, context) => keyCounts(context)),
  hiddenCommand(HIDDEN.expiringHashCounts, (_args, context) => expiringHashCounts(context)),
  hiddenCommand(HIDDEN.eviction, (_args, context) => eviction(context)),
];
