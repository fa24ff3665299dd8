/** The eviction policies and the number of evicted keys, which are stored among the settings. */

import { EVICTION_POLICIES, type EvictionPolicy, type PolicyChange } from '../model/eviction.ts';
import { ENDLESS } from '../model/expiry.ts';
import { REDIS_DATABASES, SETTINGS_DATABASE } from '../model/format-constants.ts';
import type { Effect } from './model/effect.ts';
import type { RedisData } from './redis-data.ts';
import { storedSetting } from './settings.ts';

/** The value has one digit for each database. The setting is missing if all of them are 0. */
export const POLICIES_SETTING = 'eviction-policies';
export const EVICTED_SETTING = 'evicted-keys';

/** The policies of the databases that evict, by database. */
export type Policies = ReadonlyMap<number, EvictionPolicy>;

export function policiesOf(redis: RedisData): Policies {
  return parsePolicies(storedSetting(redis, POLICIES_SETTING));
}

export function parsePolicies(setting = ''): Policies {
  const policies = new Map<number, EvictionPolicy>();
  for (let db = 0; db < Math.min(setting.length, REDIS_DATABASES); db++) {
    const policy = EVICTION_POLICIES[Number(setting[db])] ?? 'noeviction';
    if (policy !== 'noeviction') policies.set(db, policy);
  }
  return policies;
}

/** Applies the change, and returns the effect that describes it to an observer. */
export function changePolicy(redis: RedisData, change: PolicyChange): Effect {
  const old = policiesOf(redis);
  const value = Array.from({ length: REDIS_DATABASES }, (_, db) => {
    const policy = (change.db ?? db) === db ? change.policy : old.get(db);
    return EVICTION_POLICIES.indexOf(policy ?? 'noeviction');
  }).join('');
  const [db, key] = [SETTINGS_DATABASE, POLICIES_SETTING];
  if (parsePolicies(value).size === 0) {
    redis.writable(db).remove(key);
    return { kind: 'drop', db, key, isExpired: false };
  }
  redis.writable(db).put(key, value, ENDLESS);
  return { kind: 'set', db, key, value, keepsTtl: false };
}

/** How many keys the cluster has evicted. The count is replicated, so no restart resets it. */
export function evictedKeyCountOf(redis: RedisData): number {
  return Number(storedSetting(redis, EVICTED_SETTING) ?? 0);
}

export function countEviction(redis: RedisData): void {
  const count = evictedKeyCountOf(redis) + 1;
  const { settingsRevision } = redis;
  redis.writable(SETTINGS_DATABASE).put(EVICTED_SETTING, String(count), ENDLESS);
  // The count configures nothing, so the parsed settings stay valid.
  redis.settingsRevision = settingsRevision;
}
