/**
 * The Redis settings that the cluster stores. Each is a string in a hidden database, so the `set`
 * and `drop` effects change it, and snapshots and backups contain it like any other key.
 */

import type { ByteString } from '../../../base/codec/byte-string.ts';
import { SETTINGS_DATABASE } from '../model/format-constants.ts';
import type { RedisData } from './redis-data.ts';

/** Returns a setting of the applied state, or undefined if it has its default. */
export function storedSetting(redis: RedisData, name: string): ByteString | undefined {
  return redis.database(SETTINGS_DATABASE).get(name)?.value as ByteString | undefined;
}
