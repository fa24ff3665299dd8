/**
 * The state of `import --replace`. It is stored in hidden databases, so the usual effects change it,
 * and snapshots contain it.
 *
 * The staging area has one database for each of the clients' databases. It holds the new keys until
 * the exchange, and the replaced keys afterwards. `REPLACEMENT_DATABASE` holds the notes on them: a
 * record whose name is the phase, the sets of kept keys, and the kinds of native values.
 */

import type { ByteString } from '../../../base/codec/byte-string.ts';
import {
  FIRST_STAGING_DATABASE,
  REDIS_DATABASES,
  REPLACEMENT_DATABASE,
} from '../model/format-constants.ts';
import type { RedisDatabase } from './database.ts';

/** The record `staging` has a TTL, and the staging area ends with it. `exchanged` has none (G50). */
export const PHASES = ['staging', 'exchanged'] as const;

export type Phase = (typeof PHASES)[number];

/** The keys that a replacement makes equal to those of its source, except for the kept ones. */
export interface Selection {
  readonly databases: readonly number[];
  readonly prefix: ByteString;
  /** A key that is not native is then replaced only if the source has a key of that name. */
  readonly isNativeOnly: boolean;
}

/** A hash with the kind of each native value whose bytes suggest another, such as the string "5". */
export const KINDS_NOTE = 'kinds';

/** Names the set of a database's keys that stay as they are, because the source had to skip them. */
export function keptNoteOf(db: number): ByteString {
  return `kept:${db}`;
}

/** Names the setting that holds a record of progress. */
export function progressSettingOf(id: ByteString): string {
  return `progress ${id}`;
}

/** The id of the record that lists the imports into a database since it was last flushed (G101). */
export function importRecordOf(db: number): ByteString {
  return `import ${db}`;
}

export function stagingOf(db: number): number {
  return FIRST_STAGING_DATABASE + db;
}

/** Whether the database holds the notes or a part of the staging area. */
export function belongsToReplacement(db: number): boolean {
  return db >= REPLACEMENT_DATABASE && db < stagingOf(REDIS_DATABASES);
}

export interface ReplacementStatus {
  readonly phase: Phase;
  /** The keys in the staging area, and what they would count under the quota. */
  readonly keys: number;
  readonly sizeBytes: number;
}

/** Returns undefined unless a replacement is in progress. */
export function replacementStatusOf(redis: {
  database(index: number): RedisDatabase;
}): ReplacementStatus | undefined {
  const phase = PHASES.find((name) => redis.database(REPLACEMENT_DATABASE).get(name) !== undefined);
  if (phase === undefined) return undefined;
  const status = { phase, keys: 0, sizeBytes: 0 };
  for (let db = 0; db < REDIS_DATABASES; db++) {
    const { size, usedBytes } = redis.database(stagingOf(db));
    status.keys += size;
    status.sizeBytes += usedBytes;
  }
  return status;
}
