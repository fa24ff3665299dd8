/**
 * Asserts the rules that every effect of a command must keep. The commands and their database views
 * reject what a client may not do, so these checks fail only if one of them has a bug.
 */

import { assertRule } from '../../../../core/base/assert.ts';
import {
  MAX_REDIS_KEY_BYTES,
  REDIS_DATABASES,
} from '../../../../core/store/kv/model/format-constants.ts';
import { covers, coversAll } from '../../../../core/store/kv/model/prefixes.ts';
import type { Effect } from '../../../../core/store/kv/redis/model/effect.ts';
import type { Rights } from '../model/rights.ts';

export function assertEffect(effect: Effect, rights: Rights): void {
  assertRule(isPermitted(effect, rights), 'G12', 'an effect exceeds the rights of its user');
  // A node that cannot decode a decided entry stops, and does so again at every start.
  assertRule(
    !('key' in effect) || effect.key.length <= MAX_REDIS_KEY_BYTES,
    'G11',
    'the key of an effect is too long for the log',
  );
}

function isPermitted(effect: Effect, rights: Rights): boolean {
  const { mayWrite, prefixes, db } = rights;
  const { kind } = effect;
  if (kind === 'publish') return mayWrite && covers(prefixes, effect.channel);
  // The commands that use a hidden database have rules of their own.
  if (effect.db >= REDIS_DATABASES || isOfLeader(effect)) return true;
  if (!mayWrite || (db !== undefined && db !== effect.db)) return false;
  if (kind === 'exchange') return rights.isAdmin === true;
  if (kind !== 'clear' && kind !== 'swap') return covers(prefixes, effect.key);
  return coversAll(prefixes) && rights.isFlushDenied !== true;
}

/** The leader expires and evicts keys during any user's command. */
function isOfLeader(effect: Effect): boolean {
  if (effect.kind === 'drop') return effect.isExpired || effect.isEvicted === true;
  return effect.kind === 'edit' && effect.edit.kind === 'hashEnd';
}
