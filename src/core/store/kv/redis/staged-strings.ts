/**
 * From feature level 8 on, the staging area of database 0 keeps its native strings in a second native
 * table, so that an exchange can swap the two tables. Commands still see one database.
 */

import type { Expiry } from '../model/expiry.ts';
import type { StringValue } from '../model/paged-string.ts';
import type { RedisDatabase } from './database.ts';
import { nativeKeyOf } from './native-keys.ts';

export interface StagedStrings {
  readonly size: number;
  readonly usedBytes: number;
  readonly expiries: { readonly size: number };
  stringOf(key: string): StringValue | undefined;
  expiryOf(key: string): Expiry;
  unixTimeOf(key: string): number | undefined;
  /** Empties the table in constant time. */
  take(): unknown;
}

/** The view counts and finds the strings. It does not list them, because no command needs that. */
export function withStagedStrings(rest: RedisDatabase, strings: StagedStrings): RedisDatabase {
  return {
    size: rest.size + strings.size,
    expiringCount: rest.expiringCount + strings.expiries.size,
    expiringHashCount: rest.expiringHashCount,
    get usedBytes() {
      return rest.usedBytes + strings.usedBytes;
    },
    get: (key) => {
      const name = nativeKeyOf(0, key);
      const value = name === undefined ? undefined : strings.stringOf(name);
      if (name === undefined || value === undefined) return rest.get(key);
      return { value, expiry: strings.expiryOf(name), unixMs: strings.unixTimeOf(name) };
    },
    sample: (random) => rest.sample(random),
    poolOf: (isExpiringOnly) => rest.poolOf(isExpiringOnly),
    page: (cursor, count) => rest.page(cursor, count),
    queuePage: (cursor, maxCost) => rest.queuePage(cursor, maxCost),
    expiries: () => rest.expiries(),
  };
}
