/** Predicts whether the exchange of a replacement makes the cluster's clients wait for long. */

import { TABLE_SWAP_LEVEL } from '../../../core/store/kv/model/format-constants.ts';
import { bytesOfValue, valueOfBytes } from '../../../core/store/kv/redis/native-keys.ts';
import type { NodeStatus } from '../../../core/store/wire/node-status.ts';
import type { Client, SendOptions } from '../../../core/client/index.ts';
import type { KeyTally } from './compare.ts';
import type { ImportData } from './import-data.ts';

/** A node moves about this many strings with a TTL in a second, in or out. */
const MOVES_PER_SECOND = 30_000;

/**
 * Why the keys move one by one: only a part of a database is selected, the upgrade is unfinished, or
 * their values have a kind that their bytes do not suggest.
 */
export type PauseCause = 'part' | 'level' | 'kinds';

type Tallies = Record<'add' | 'existing' | 'remove', Pick<KeyTally, 'countIn'>>;

/** Returns undefined unless the wait may exceed a second. `notedCount` saves a pass over the source. */
export async function predictPause(
  client: Pick<Client, 'send'>,
  data: Pick<ImportData, 'scope' | 'skippedKeys' | 'read'>,
  { add, existing, remove }: Tallies,
  options: SendOptions,
  notedCount?: number,
): Promise<PauseCause | undefined> {
  const movesIn = (db: number): number =>
    add.countIn(db) + 2 * existing.countIn(db) + remove.countIn(db);
  const partial = new Set(data.scope.prefix === '' ? [] : data.scope.databases);
  for (const { db } of data.skippedKeys()) partial.add(db);
  if ([...partial].reduce((sum, db) => sum + movesIn(db), 0) > MOVES_PER_SECOND) return 'part';
  if (movesIn(0) <= MOVES_PER_SECOND) return undefined;
  const { store } = JSON.parse((await client.send({ kind: 'status' }, options)).json) as NodeStatus;
  if (store !== undefined && store.level < TABLE_SWAP_LEVEL) return 'level';
  return (notedCount ?? (await countNotedKinds(data))) > MOVES_PER_SECOND ? 'kinds' : undefined;
}

async function countNotedKinds(data: Pick<ImportData, 'read'>): Promise<number> {
  let count = 0;
  for await (const run of data.read()) {
    for (const item of run)
      if (!('db' in item) && item.value.kind !== valueOfBytes(bytesOfValue(item.value)).kind)
        count += 1;
  }
  return count;
}
