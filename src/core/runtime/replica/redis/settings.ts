/** The stored settings of the applied state, which are parsed once after each change. */

import { policiesOf, type Policies } from '../../../logic/kv/redis/eviction.js';
import type { RedisData } from '../../../logic/kv/redis/redis-data.js';
import { storedSetting } from '../../../logic/kv/redis/settings.js';
import {
  activeEventFlags,
  NOTIFY_SETTING,
} from '../../../logic/redis-commands/model/notifications.js';
import {
  MAX_LENGTH,
  SLOWER_THAN,
  thresholdMsOf,
} from '../../../logic/redis-commands/statistics/slow-log.js';

export interface Settings {
  readonly eventFlags: number;
  readonly policies: Policies;
  readonly slowerThanMs: number;
  readonly maxSlowCount: number;
}

/** Returns a function that gives the current settings, as the same object until they change. */
export function settingsView(store: { readonly redis: RedisData }): () => Settings {
  let revision: object | undefined;
  let settings: Settings;
  return () => {
    const { redis } = store;
    if (revision === redis.settingsRevision) return settings;
    revision = redis.settingsRevision;
    return (settings = {
      eventFlags: activeEventFlags(storedSetting(redis, NOTIFY_SETTING)),
      policies: policiesOf(redis),
      slowerThanMs: thresholdMsOf(storedSetting(redis, SLOWER_THAN.name)),
      maxSlowCount: Number(storedSetting(redis, MAX_LENGTH.name) ?? MAX_LENGTH.preset),
    });
  };
}
