/** The stored settings of the applied state, which are parsed once after each change. */

import type { RedisData } from '../../../core/store/kv/redis/redis-data.ts';
import { storedSetting } from '../../../core/store/kv/redis/settings.ts';
import { STORED_SETTINGS } from '../engine/model/stored-settings.ts';

type Table = typeof STORED_SETTINGS;

export type StoredSettings = {
  readonly [Field in keyof Table]: ReturnType<Table[Field]['valueFrom']>;
};

/** Returns a function that gives the current settings, as the same object until they change. */
export function settingsView(store: { readonly redis: RedisData }): () => StoredSettings {
  let revision: object | undefined;
  let settings: StoredSettings;
  return () => {
    const { redis } = store;
    if (revision === redis.settingsRevision) return settings;
    revision = redis.settingsRevision;
    const fields = Object.entries(STORED_SETTINGS).map(([field, { key, valueFrom }]) => [
      field,
      valueFrom(storedSetting(redis, key)),
    ]);
    return (settings = Object.fromEntries(fields) as StoredSettings);
  };
}
