/** Removes the carried jobs from a replayed state, so that a file of it cannot run them a second time. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { isCollection } from '../../../core/store/kv/redis/model/values.ts';
import type { State } from './job-keys.ts';
import type { PlannedJob } from './plan-carrying.ts';

export function removeJobs({ store: { redis } }: State, jobs: readonly PlannedJob[]): void {
  const lists = new Map<string, { db: number; key: ByteString; elements: Set<ByteString> }>();
  for (const { job, keys } of jobs) {
    const { db, store, element, queue } = job;
    const database = redis.writable(db);
    for (const { key, isForeign } of keys) if (isForeign !== true) database.remove(key);
    // Bull also has an index of the priorities.
    for (const { key, type } of [
      store,
      ...queue.bookkeeping.filter(({ name }) => name === 'priority'),
    ]) {
      const value = database.get(key)?.value;
      if (!isCollection(value) || value.type !== type) continue;
      if (type === 'zset') database.edit(key, [{ kind: 'zsetRemove', member: element }]);
      else if (!lists.get(`${db} ${key}`)?.elements.add(element))
        lists.set(`${db} ${key}`, { db, key, elements: new Set([element]) });
    }
  }
  for (const { db, key, elements } of lists.values()) {
    const database = redis.writable(db);
    const list = database.get(key)!.value;
    const all = isCollection(list) && list.type === 'list' ? [...list.range(0, list.size)] : [];
    const edits = all.flatMap((each, at) =>
      elements.has(each) ? [{ kind: 'listRemove', at, count: 1 } as const] : [],
    );
    database.edit(key, edits.reverse());
  }
}
