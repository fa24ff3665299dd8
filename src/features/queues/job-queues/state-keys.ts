/** Reads the keys of queues from a state in this process. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import type { KvStateMachine } from '../../../core/store/kv/kv-state-machine.ts';
import type { CollectionOf, CollectionType } from '../../../core/store/kv/redis/model/effect.ts';
import { isCollection, isString } from '../../../core/store/kv/redis/model/values.ts';
import { bytesOfValue, nativeKeyOf } from '../../../core/store/kv/redis/native-keys.ts';
import type { KeyReader } from './model/key-reader.ts';

type State = Pick<KvStateMachine, 'store'>;

/** Runs one read, at once or later. Each read sees the state as it is then. */
export type RunRead = <Result>(read: () => Result) => Promise<Result>;

export function stringIn({ store }: State, db: number, key: ByteString): ByteString | undefined {
  const [value, name] = [store.redis.database(db).get(key)?.value, nativeKeyOf(db, key)];
  if (isString(value)) return value.slice();
  const native = name === undefined ? undefined : store.get(name);
  return native && bytesOfValue(native.value);
}

/** `maxCount` limits the values of a hash and the members of a set. */
export function stateKeys(state: State, db: number, run: RunRead, maxCount = Infinity): KeyReader {
  const find = <Type extends CollectionType>(key: ByteString, type: Type) => {
    const value = state.store.redis.database(db).get(key)?.value;
    return isCollection(value) && value.type === type ? (value as CollectionOf<Type>) : undefined;
  };
  const firstOf = <Item>(items: Iterable<Item> = []): Item[] => {
    const first: Item[] = [];
    for (const item of items) if (first.push(item) >= maxCount) break;
    return first;
  };
  const range = (key: ByteString, type: 'list' | 'zset', first: number, last: number) => {
    const found = find(key, type);
    const size = found?.size ?? 0;
    const from = Math.max(0, first < 0 ? size + first : first);
    const to = Math.min(size, (last < 0 ? size + last : last) + 1);
    if (found === undefined || from >= to) return [];
    return found.type === 'list'
      ? Array.from(found.range(from, to), (value) => ({ value }))
      : Array.from(found.range(from, to), ({ member, score }) => ({ value: member, score }));
  };
  return {
    length: (key, type) => run(() => find(key, type)?.size ?? 0),
    range: (...args) => run(() => range(...args)),
    countUpTo: (key, max) =>
      run(() => find(key, 'zset')?.countBefore((score) => score <= max) ?? 0),
    fields: (key, fields) =>
      run(() => {
        const hash = find(key, 'hash');
        return fields.map((field) => hash?.get(field));
      }),
    values: (key) => run(() => firstOf(find(key, 'hash')?.entries()).map(([, value]) => value)),
    members: (key) => run(() => firstOf(find(key, 'set')?.members())),
    string: (key) => run(() => stringIn(state, db, key)),
  };
}
