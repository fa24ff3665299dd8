/**
 * The record by which a cluster remembers its imports. Without it, a cluster whose clients have deleted
 * every imported key, as workers do with a queue, would look like a new one (G101).
 *
 * Each import adds a digest of one key's name to the record of that key's database. The leader drops the
 * record when the database is flushed, swapped or replaced. Only an admin can read or write it.
 */

import { hash } from 'node:crypto';

import { importRecordOf } from '../../../core/store/kv/redis/replacement.ts';
import { HIDDEN } from '../../redis/engine/batch/hidden-commands.ts';
import type { Client, SendOptions } from '../../../core/client/index.ts';
import {
  clusterExchange,
  RejectionError,
  runWrites,
  unitOf,
  type Exchange,
  type KeyPlace,
} from '../../redis/key-readers/index.ts';
import { endsKey, placeOf, type ImportData } from './import-data.ts';

/** A record forgets the oldest import beyond this number. */
const MAX_IMPORTS = 1_000;

/** Chooses the key that lives longest, so that a repeat still has it when others have expired. */
export async function keyToRecord(data: ImportData): Promise<KeyPlace | undefined> {
  let best: { readonly place: KeyPlace; readonly endsAtMs: number } | undefined;
  for await (const run of data.read()) {
    for (const item of run.filter(endsKey)) {
      const { expiresAtMs = Infinity } = item;
      if (expiresAtMs === Infinity) return placeOf(item);
      if (expiresAtMs > (best?.endsAtMs ?? 0))
        best = { place: placeOf(item), endsAtMs: expiresAtMs };
    }
  }
  return best?.place;
}

/** Does nothing if the cluster rejects the write. */
export async function recordImport(
  client: Client,
  place: KeyPlace | undefined,
  options: SendOptions,
): Promise<void> {
  if (place === undefined) return;
  const digest = digestOf(place);
  for (;;) {
    const digests = await readRecord(clusterExchange(client, options), place.db);
    if (digests === undefined || digests.includes(digest)) return;
    const next = [...digests, digest].slice(-MAX_IMPORTS).join(' ');
    const write = HIDDEN.advanceProgress.encode([
      importRecordOf(place.db),
      digests.join(' '),
      next,
    ]);
    const [answer] = await runWrites(client, [unitOf(0, [write], true)], options);
    // A conflict means that another import has just added its own key.
    if (!(answer instanceof RejectionError && answer.code === 'CONFLICT')) return;
  }
}

/** Whether an earlier import has recorded one of the source's keys. */
export async function isRecorded(cluster: Exchange, data: ImportData): Promise<boolean> {
  const { databases } = data.scope;
  const records = await Promise.all(databases.map((db) => readRecord(cluster, db)));
  const digests = new Set(records.flatMap((each) => each ?? []));
  if (digests.size === 0) return false;
  for (const place of data.keys()) if (digests.has(digestOf(place))) return true;
  return false;
}

/** Returns undefined if the user is no admin. */
async function readRecord(cluster: Exchange, db: number): Promise<string[] | undefined> {
  const [answer] = await cluster(0, [HIDDEN.readProgress.encode([importRecordOf(db)])]);
  return HIDDEN.readProgress.tryDecode(answer)?.split(' ').filter(Boolean);
}

function digestOf({ db, key }: KeyPlace): string {
  return hash('sha256', `${db} ${key}`).slice(0, 16);
}
