/** Finds the entries of an archive that changed one key. A flush names no key, so the log is replayed. */

import { bytesOfText } from '../../base/codec/byte-string.js';
import { REDIS_DATABASES } from '../../logic/kv/model/format-constants.js';
import type { Effect } from '../../logic/kv/redis/model/effect.js';
import { NO_OBSERVER } from '../../logic/kv/state-observer.js';
import type { Catalog } from './catalog.js';
import { Replay } from './replay.js';

export interface KeyChange {
  readonly index: number;
  readonly timeMs: number;
  readonly db: number;
  readonly change:
    | 'created'
    | 'changed'
    | 'ttl'
    | 'deleted'
    | 'expired'
    | 'evicted'
    | 'flushed'
    | 'swapped';
}

type Cause = 'write' | 'ttl' | 'drop' | 'expiry' | 'eviction' | 'flush' | 'swap';

export interface KeySearch {
  readonly key: string;
  readonly fromIdx: number;
  /** Exclusive. */
  readonly toIdx: number;
  readonly onChange: (change: KeyChange) => void;
}

/** Reports the changes in all databases, oldest first. Throws the errors of `archiveSource`. */
export async function findKeyChanges(catalog: Catalog, search: KeySearch): Promise<void> {
  for (const range of catalog.ranges) {
    const fromIdx = Math.max(range.fromIdx, search.fromIdx);
    const toIdx = Math.min(range.toIdx, search.toIdx);
    if (fromIdx >= toIdx) continue;
    const replay = new Replay(catalog);
    await replay.load(catalog.snapshots.findLast(({ idx }) => idx <= fromIdx)!);
    await replay.run({ idx: fromIdx, timeMs: Infinity });
    observe(replay, search);
    await replay.run({ idx: toIdx, timeMs: Infinity });
  }
}

function observe(replay: Replay, { key, onChange }: KeySearch): void {
  const { store } = replay.stateMachine;
  const bytes = bytesOfText(key);
  const exists = (db: number): boolean =>
    store.redis.database(db).get(bytes) !== undefined || (db === 0 && store.get(key) !== undefined);
  const existed = Array.from({ length: REDIS_DATABASES }, (_, db) => exists(db));
  /** What the current entry has done to the key in each database. */
  const causes = new Map<number, Set<Cause>>();
  const add = (db: number, cause: Cause): void => {
    if (db < REDIS_DATABASES) causes.set(db, (causes.get(db) ?? new Set<Cause>()).add(cause));
  };
  store.observe({
    ...NO_OBSERVER,
    onPut: (_, name) => name === key && add(0, 'write'),
    onDelete: (_, name, isExpired) => name === key && add(0, isExpired ? 'expiry' : 'drop'),
    onTouch: (name) => name === key && add(0, 'ttl'),
    onEffect: (_, effect) => {
      if (effect.kind === 'clear') add(effect.db, 'flush');
      else if (effect.kind === 'swap')
        for (const db of [effect.db, effect.otherDb]) add(db, 'swap');
      else if (effect.kind === 'exchange') {
        if (!effect.isNativeOnly && bytes.startsWith(effect.prefix)) add(effect.db, 'swap');
      } else if (effect.kind !== 'publish' && effect.kind !== 'notify' && effect.key === bytes)
        add(effect.db, causeOf(effect));
    },
  });
  replay.onApplied = (index) => {
    for (const [db, found] of causes) {
      const change = changeOf(found, { before: existed[db]!, after: (existed[db] = exists(db)) });
      if (change !== undefined) onChange({ index, timeMs: replay.timeMs, db, change });
    }
    if (causes.size > 0) causes.clear();
  };
}

function causeOf(effect: Effect): Cause {
  if (effect.kind === 'drop' && effect.isEvicted === true) return 'eviction';
  if (effect.kind === 'drop') return effect.isExpired ? 'expiry' : 'drop';
  return effect.kind === 'expire' ? 'ttl' : 'write';
}

/** An entry may hold several commands, of which the most destructive one is named. */
function changeOf(
  causes: ReadonlySet<Cause>,
  { before, after }: { readonly before: boolean; readonly after: boolean },
): KeyChange['change'] | undefined {
  if (!before && !after && !causes.has('write')) return undefined;
  if (causes.has('flush') && (before || !after)) return 'flushed';
  if (causes.has('swap')) return 'swapped';
  if (!after && causes.has('eviction')) return 'evicted';
  if (!after) return causes.has('expiry') ? 'expired' : 'deleted';
  if (!before) return 'created';
  return causes.has('write') ? 'changed' : 'ttl';
}
