/** Reads the keys of job queues from a replayed state, or from the cluster. */

import { setImmediate } from 'node:timers/promises';

import { bytesOfText, type ByteString } from '../../../core/base/codec/byte-string.ts';
import type { KvStateMachine } from '../../../core/store/kv/kv-state-machine.ts';
import { timeLeftMs } from '../../../core/store/kv/model/expiry.ts';
import { MAX_REDIS_KEY_BYTES } from '../../../core/store/kv/model/format-constants.ts';
import { isCollection } from '../../../core/store/kv/redis/model/values.ts';
import { nativeKeyOf } from '../../../core/store/kv/redis/native-keys.ts';
import {
  stateKeys,
  stringIn,
  type Candidate,
  type JobKeys,
} from '../../queues/job-queues/index.ts';
import { clusterKeys } from '../../queues/survey/cluster-keys.ts';
import { DatabaseReader, firstRedisCursor, type Exchange } from '../../redis/key-readers/index.ts';

export type State = Pick<KvStateMachine, 'store' | 'nowMs'>;

const QUEUE_TYPES = ['list', 'zset', 'stream'] as const;
const PAGE_KEYS = 5_000;
/** A job and its keys are one transaction, whose rejection would hold up the rest of the queue. */
const MAX_PORTABLE_BYTES = 1_024 * 1_024;
const MAX_PORTABLE_FIELDS = 1_000;

export function hasKey({ store }: State, db: number, key: ByteString): boolean {
  const name = nativeKeyOf(db, key);
  return (
    store.redis.database(db).get(key) !== undefined ||
    (name !== undefined && store.get(name) !== undefined)
  );
}

/** The key must exist. */
export function ttlIn({ store, nowMs }: State, db: number, key: ByteString): number | undefined {
  const entry = store.redis.database(db).get(key);
  return timeLeftMs(entry?.expiry ?? store.expiryOf(nativeKeyOf(db, key)!), nowMs);
}

/** The answers depend only on the state, and not on the time, so a repeated command finds the same jobs. */
export function keysOfState(state: State, db: number): JobKeys {
  const database = state.store.redis.database(db);
  const names = database.page(0, Infinity).items;
  return {
    db,
    candidates: promising(() =>
      database.queuePage(0, Infinity).items.map(({ key, type }) => ({ key, type })),
    ),
    has: promising((...keys) => keys.some((key) => hasKey(state, db, key))),
    namesOf: (type, isWanted) =>
      names.filter(isWanted).filter((key) => {
        const { value } = database.get(key)!;
        return isCollection(value) && value.type === type;
      }),
    isPortable: promising((key) => {
      const value = database.get(key)?.value;
      return isCollection(value)
        ? value.type === 'hash' && value.size <= MAX_PORTABLE_FIELDS
        : (stringIn(state, db, key) ?? '').length <= MAX_PORTABLE_BYTES;
    }),
    scan: () => scanState(state, db, names),
    ...stateKeys(state, db, (read) => Promise.resolve(read())),
  };
}

/** `redisNames` are the names of all keys that are not native. */
export async function* scanState(
  { store }: State,
  db: number,
  redisNames = store.redis.database(db).page(0, Infinity).items,
): AsyncGenerator<readonly ByteString[]> {
  yield redisNames;
  if (db !== 0) return;
  let fromRow = 0;
  do {
    await setImmediate();
    const { keys, nextRow } = store.listRows({ fromRow, limit: PAGE_KEYS, prefix: '' });
    yield keys.map((key) => bytesOfText(key));
    fromRow = nextRow;
  } while (fromRow !== 0);
}

function promising<Args extends readonly unknown[], Result>(read: (...args: Args) => Result) {
  return (...args: Args): Promise<Result> => Promise.resolve(read(...args));
}

/** The reads are not one atomic step, so a job that moves meanwhile may be missed or seen twice. */
export function keysOfCluster(cluster: Exchange, db: number): JobKeys {
  const reader = new DatabaseReader(cluster, db);
  async function* scan(from: number, ...filter: string[]): AsyncGenerator<ByteString[]> {
    let cursor = String(from);
    do {
      const words = ['SCAN', cursor, 'COUNT', String(PAGE_KEYS), ...filter];
      const [next, keys] = await reader.call<[string, ByteString[]]>(...words);
      yield keys;
      cursor = next;
    } while (cursor !== '0');
  }
  const candidatesOf = async (type: Candidate['type']): Promise<Candidate[]> => {
    const found = new Set<ByteString>();
    for await (const keys of scan(firstRedisCursor(db), 'TYPE', type))
      for (const key of keys) found.add(key);
    return Array.from(found, (key) => ({ key, type }));
  };
  return {
    ...clusterKeys(cluster, db),
    db,
    candidates: async () => (await Promise.all(QUEUE_TYPES.map(candidatesOf))).flat(),
    has: async (...keys) =>
      keys.every(({ length }) => length <= MAX_REDIS_KEY_BYTES) &&
      (await reader.call<number>('EXISTS', ...keys)) > 0,
    namesOf: () => [],
    async isPortable(key) {
      const type = await reader.call<string>('TYPE', key);
      if (type === 'hash') return (await reader.call<number>('HLEN', key)) <= MAX_PORTABLE_FIELDS;
      if (type === 'string')
        return (await reader.call<number>('STRLEN', key)) <= MAX_PORTABLE_BYTES;
      return type === 'none';
    },
    scan: () => scan(0),
  };
}
