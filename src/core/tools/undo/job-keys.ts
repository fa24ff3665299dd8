/** Reads the keys of job queues from a replayed state, or from the cluster. */

import { setImmediate } from 'node:timers/promises';

import { bytesOfText, type ByteString } from '../../base/codec/byte-string.js';
import type { KvStateMachine } from '../../logic/kv/kv-state-machine.js';
import { timeLeftMs } from '../../logic/kv/model/expiry.js';
import { MAX_REDIS_KEY_BYTES } from '../../logic/kv/model/format-constants.js';
import type { CollectionOf, CollectionType } from '../../logic/kv/redis/model/effect.js';
import { isCollection, isString } from '../../logic/kv/redis/model/values.js';
import { bytesOfValue, nativeKeyOf } from '../../logic/kv/redis/native-keys.js';
import type { Candidate, JobKeys } from '../../logic/job-queues/index.js';
import {
  clusterKeys,
  DatabaseReader,
  firstRedisCursor,
  type Exchange,
} from '../redis-transfer/index.js';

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

export function stringIn({ store }: State, db: number, key: ByteString): ByteString | undefined {
  const [value, name] = [store.redis.database(db).get(key)?.value, nativeKeyOf(db, key)];
  if (isString(value)) return value.slice();
  const native = name === undefined ? undefined : store.get(name);
  return native && bytesOfValue(native.value);
}

/** The key must exist. */
export function ttlIn({ store, nowMs }: State, db: number, key: ByteString): number | undefined {
  const entry = store.redis.database(db).get(key);
  return timeLeftMs(entry?.expiry ?? store.expiryOf(nativeKeyOf(db, key)!), nowMs);
}

/** The answers depend only on the state, and not on the time, so a repeated command finds the same jobs. */
export function keysOfState(state: State, db: number): JobKeys {
  const database = state.store.redis.database(db);
  const find = <Type extends CollectionType>(key: ByteString, type: Type) => {
    const value = database.get(key)?.value;
    return isCollection(value) && value.type === type ? (value as CollectionOf<Type>) : undefined;
  };
  const names = new Map<CollectionType, ByteString[]>();
  for (const key of database.page(0, Infinity).items) {
    const { value } = database.get(key)!;
    if (!isCollection(value)) continue;
    if (!names.has(value.type)) names.set(value.type, []);
    names.get(value.type)!.push(key);
  }
  const namesOf = (type: CollectionType): ByteString[] => names.get(type) ?? [];
  const range = (key: ByteString, type: 'list' | 'zset', first: number, last: number) => {
    const size = find(key, type)?.size ?? 0;
    const from = Math.max(0, first < 0 ? size + first : first);
    const to = Math.min(size, (last < 0 ? size + last : last) + 1);
    if (from >= to) return [];
    return type === 'list'
      ? Array.from(find(key, type)!.range(from, to), (value) => ({ value }))
      : Array.from(find(key, type)!.range(from, to), ({ member, score }) => ({
          value: member,
          score,
        }));
  };
  return {
    db,
    candidates: promising(() =>
      QUEUE_TYPES.flatMap((type) => namesOf(type).map((key) => ({ key, type }))),
    ),
    has: promising((...keys) => keys.some((key) => hasKey(state, db, key))),
    namesOf,
    isPortable: promising((key) => {
      const value = database.get(key)?.value;
      return isCollection(value)
        ? value.type === 'hash' && value.size <= MAX_PORTABLE_FIELDS
        : (stringIn(state, db, key) ?? '').length <= MAX_PORTABLE_BYTES;
    }),
    scan: () => scanState(state, db),
    length: promising((key, type) => find(key, type)?.size ?? 0),
    range: promising(range),
    countUpTo: promising(
      (key, max) => find(key, 'zset')?.countBefore((score) => score <= max) ?? 0,
    ),
    fields: promising((key, fields) => {
      const hash = find(key, 'hash');
      return fields.map((field) => hash?.get(field));
    }),
    values: promising((key) =>
      Array.from(find(key, 'hash')?.entries() ?? [], ([, value]) => value),
    ),
    members: promising((key) => [...(find(key, 'set')?.members() ?? [])]),
    string: promising((key) => stringIn(state, db, key)),
  };
}

export async function* scanState(
  { store }: State,
  db: number,
): AsyncGenerator<readonly ByteString[]> {
  yield store.redis.database(db).page(0, Infinity).items;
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
