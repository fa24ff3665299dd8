/** Reads the traces of workers from a state in this process. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import type { KvStateMachine } from '../../../core/store/kv/kv-state-machine.ts';
import { SUBSCRIPTIONS_DATABASE } from '../../../core/store/kv/model/format-constants.ts';
import { isCollection } from '../../../core/store/kv/redis/model/values.ts';
import { idOfEntry, itemsOfEntry } from '../../../core/store/kv/redis/stream/entry.ts';
import type { WorkerReader } from './model/key-reader.ts';
import { stateKeys, type RunRead } from './state-keys.ts';

type State = Pick<KvStateMachine, 'store'>;

const PAGE_KEYS = 500;

/** Extends `stateKeys`, which describes the parameters. */
export function workerKeys(state: State, db: number, run: RunRead, maxCount: number): WorkerReader {
  return {
    ...stateKeys(state, db, run, maxCount),
    db,
    lastEntries: (key, count) =>
      run(() => {
        const stream = state.store.redis.database(db).get(key)?.value;
        if (!isCollection(stream) || stream.type !== 'stream') return [];
        const entries = stream.range(Math.max(0, stream.size - count), stream.size, true);
        return Array.from(entries, (entry) => ({
          id: idOfEntry(entry),
          value: itemsOfEntry(entry)[1],
        }));
      }),
    subscribedPatterns: (suffix) => subscribedPatterns(state, run, suffix),
  };
}

/** Each gateway records its patterns as the fields of the hidden hash `pattern GATEWAY`. */
async function subscribedPatterns(
  { store }: State,
  run: RunRead,
  suffix: ByteString,
): Promise<ByteString[]> {
  const hidden = () => store.redis.database(SUBSCRIPTIONS_DATABASE);
  const pageAt = (cursor: number) => run(() => hidden().page(cursor, PAGE_KEYS));
  const patternsIn = (key: ByteString): ByteString[] => {
    const hash = hidden().get(key)?.value;
    if (!isCollection(hash) || hash.type !== 'hash') return [];
    return Array.from(hash.entries(), ([pattern]) => pattern).filter((pattern) =>
      pattern.endsWith(suffix),
    );
  };
  const patterns: ByteString[][] = [];
  let cursor = 0;
  do {
    const page = await pageAt(cursor);
    for (const key of page.items)
      if (key.startsWith('pattern ')) patterns.push(await run(() => patternsIn(key)));
    ({ cursor } = page);
  } while (cursor !== 0);
  return patterns.flat();
}
