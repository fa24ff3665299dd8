/** Predicts whether the exchange of a replacement makes the cluster's clients wait for long. */

import { TABLE_SWAP_LEVEL } from '../../logic/kv/model/format-constants.js';
import type { NodeStatus } from '../../logic/wire/node-status.js';
import type { Client, SendOptions } from '../../runtime/client/index.js';
import type { KeyTally } from './compare.js';
import type { ImportData } from './import-data.js';

/** A node moves about this many strings with a TTL in a second, in or out. */
const MOVES_PER_SECOND = 30_000;

/** Why the keys move one by one: only a part of a database is selected, or the upgrade is unfinished. */
export type PauseCause = 'part' | 'level';

type Tallies = Record<'add' | 'existing' | 'remove', Pick<KeyTally, 'countIn'>>;

/** Returns undefined unless the wait may exceed a second. */
export async function predictPause(
  client: Pick<Client, 'send'>,
  data: Pick<ImportData, 'scope' | 'skippedKeys'>,
  { add, existing, remove }: Tallies,
  options: SendOptions,
): Promise<PauseCause | undefined> {
  const movesIn = (db: number): number =>
    add.countIn(db) + 2 * existing.countIn(db) + remove.countIn(db);
  const partial = new Set(data.scope.prefix === '' ? [] : data.scope.databases);
  for (const { db } of data.skippedKeys()) partial.add(db);
  if ([...partial].reduce((sum, db) => sum + movesIn(db), 0) > MOVES_PER_SECOND) return 'part';
  if (movesIn(0) <= MOVES_PER_SECOND) return undefined;
  const { store } = JSON.parse((await client.send({ kind: 'status' }, options)).json) as NodeStatus;
  return store !== undefined && store.level < TABLE_SWAP_LEVEL ? 'level' : undefined;
}
