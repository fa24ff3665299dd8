/** Finds the entries of an archive that changed one key, or a whole database. */

import { bytesOfText } from '../../../../core/base/codec/byte-string.ts';
import { CommandParts } from '../../../../core/store/kv/command-parts.ts';
import {
  REDIS_DATABASES,
  REPLACEMENT_DATABASE,
} from '../../../../core/store/kv/model/format-constants.ts';
import { readEffects } from '../../../../core/store/kv/redis/effect-codec.ts';
import { flusherOf, type Flusher } from '../../../../core/store/kv/redis/flush-note.ts';
import type { Effect } from '../../../../core/store/kv/redis/model/effect.ts';
import { collectionOfContent } from '../../../../core/store/kv/redis/model/values.ts';
import { keptNoteOf } from '../../../../core/store/kv/redis/replacement.ts';
import { NO_OBSERVER } from '../../../../core/store/kv/state-observer.ts';
import { numberOf } from '../model/names.ts';
import { inHistory, latestPlace, type Place } from '../model/plan-restore.ts';
import type { Task } from '../model/ports.ts';
import type { Catalog } from './catalog.ts';
import { readEntries } from './read-entries.ts';
import { commandOf, replayTo, type Replay } from './replay.ts';

export interface Change {
  readonly history: number;
  readonly index: number;
  readonly timeMs: number;
  readonly db: number;
  /** The Redis user of a flush, if the search has no key. A leader before 0.6.0 has recorded none. */
  readonly user?: string;
  /** Takes the place of `user` if no Redis user had logged in. */
  readonly credential?: string;
  readonly change:
    | 'created'
    | 'changed'
    | 'ttl'
    | 'deleted'
    | 'expired'
    | 'evicted'
    | 'flushed'
    | 'swapped'
    | 'replaced';
}

type Cause = 'write' | 'ttl' | 'drop' | 'expiry' | 'eviction' | 'flush' | 'swap' | 'exchange';

export interface Search {
  /** Without a key, the search is for flushes, swaps and replacements. */
  readonly key: string | undefined;
  readonly history?: number | undefined;
  readonly fromIdx: number;
  /** Exclusive. */
  readonly toIdx: number;
  /** Without a key, this is called for each replacement that begins. The next exchange is of the last one. */
  readonly onBegun?: (replacement: BegunReplacement) => void;
}

export interface BegunReplacement {
  readonly id: string;
  /** The description that the replacement's command has stored. */
  readonly plan: string;
}

type OnChange = (change: Change) => void;

/** Reports the changes in all databases, oldest first. Throws the errors of `replayMoment`. */
export function* findChanges(catalog: Catalog, search: Search, onChange: OnChange): Task {
  const contents = inHistory(catalog.contents, search.history);
  // A lost object must not make the last changes look as if they had not happened.
  if (search.toIdx > (contents.ranges.at(-1)?.toIdx ?? -1)) latestPlace(contents);
  for (const range of contents.ranges) {
    const from = { history: range.history, idx: Math.max(range.fromIdx, search.fromIdx) };
    const toIdx = Math.min(range.toIdx, search.toIdx);
    if (from.idx >= toIdx) continue;
    if (search.key === undefined) yield* findFlushes(catalog, from, { ...search, toIdx }, onChange);
    else {
      // A flush names no key, so only a replay shows whether it removed this one.
      const replay = yield* replayTo(catalog, from);
      observe(replay, search.key, onChange);
      yield* replay.run(toIdx);
    }
  }
}

const WHOLE_CHANGES = { clear: 'flushed', swap: 'swapped', exchange: 'replaced' } as const;

function findFlushes(
  catalog: Catalog,
  from: Place,
  { toIdx, onBegun }: Search,
  onChange: OnChange,
): Task {
  const parts = new CommandParts();
  const history = numberOf(from.history);
  return readEntries(catalog, from, toIdx, (entry, { idx: index, timeMs }) => {
    const command = commandOf(catalog, entry, index);
    const isEffective = command.kind === 'effects' && command.index === index;
    const effects = isEffective ? parts.effectsOf(command) : undefined;
    if (command.kind === 'part') parts.add(index, command);
    else parts.discard();
    const changes: Change[] = [];
    let flusher: Flusher | undefined;
    const record: string[] = [];
    for (const effect of effects === undefined ? [] : readEffects(effects)) {
      flusher ??= flusherOf(effect);
      record.push(...stagingRecordIn(effect));
      if (effect.kind !== 'clear' && effect.kind !== 'swap' && effect.kind !== 'exchange') continue;
      const change = WHOLE_CHANGES[effect.kind];
      for (const db of effect.kind === 'swap' ? [effect.db, effect.otherDb] : [effect.db]) {
        if (db < REDIS_DATABASES) changes.push({ history, index, timeMs, db, change });
      }
    }
    if (record.length >= 2) onBegun?.({ id: record.at(-2)!, plan: record.at(-1)! });
    for (const each of changes)
      onChange(each.change === 'flushed' ? { ...each, ...flusher } : each);
  });
}

/** Returns the elements that an effect puts into the record of a replacement: its id, and then its plan. */
function stagingRecordIn(effect: Effect): Iterable<string> {
  if (!('key' in effect) || effect.db !== REPLACEMENT_DATABASE || effect.key !== 'staging')
    return [];
  if (effect.kind === 'edit') return effect.edit.kind === 'listInsert' ? [effect.edit.value] : [];
  const list = effect.kind === 'content' && collectionOfContent(effect.type, effect.content);
  return list !== false && list.type === 'list' ? list.range(0, list.size) : [];
}

function observe(replay: Replay, key: string, onChange: OnChange): void {
  const history = numberOf(replay.history);
  const { store } = replay.stateMachine;
  const bytes = bytesOfText(key);
  const exists = (db: number): boolean =>
    store.redis.database(db).get(bytes) !== undefined || (db === 0 && store.get(key) !== undefined);
  const existed = Array.from({ length: REDIS_DATABASES }, (_, db) => exists(db));
  /** What the current entry has done to the key in each database. */
  const causes = new Map<number, Set<Cause>>();
  const add = (db: number, cause: Cause): void => {
    if (db < REDIS_DATABASES) causes.getOrInsert(db, new Set()).add(cause);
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
        const kept = store.redis.database(REPLACEMENT_DATABASE).get(keptNoteOf(effect.db))?.value;
        if (typeof kept === 'object' && kept.type === 'set' && kept.has(bytes)) return;
        if (!effect.isNativeOnly && bytes.startsWith(effect.prefix)) add(effect.db, 'exchange');
      } else if (effect.kind !== 'publish' && effect.kind !== 'notify' && effect.key === bytes)
        add(effect.db, causeOf(effect, !exists(effect.db)));
    },
  });
  replay.onApplied = (index) => {
    for (const [db, found] of causes) {
      const change = changeOf(found, { before: existed[db]!, after: (existed[db] = exists(db)) });
      if (change !== undefined) onChange({ history, index, timeMs: replay.timeMs, db, change });
    }
    if (causes.size > 0) causes.clear();
  };
}

function causeOf(effect: Effect, isGone: boolean): Cause {
  if (effect.kind === 'drop' && effect.isEvicted === true) return 'eviction';
  if (effect.kind === 'drop') return effect.isExpired ? 'expiry' : 'drop';
  const { kind } = effect.kind === 'edit' ? effect.edit : effect;
  if (kind === 'hashEnd' && isGone) return 'expiry';
  return kind === 'expire' || kind === 'hashExpire' ? 'ttl' : 'write';
}

/** An entry may hold several commands, of which the most destructive one is named. */
function changeOf(
  causes: ReadonlySet<Cause>,
  { before, after }: { readonly before: boolean; readonly after: boolean },
): Change['change'] | undefined {
  // Only the drop is logged of a collection that one entry creates and deletes.
  if (!before && !after && !causes.has('write') && !causes.has('drop')) return undefined;
  if (causes.has('flush') && (before || !after)) return 'flushed';
  if (causes.has('exchange')) return after ? 'replaced' : 'deleted';
  if (causes.has('swap')) return 'swapped';
  if (!after && causes.has('eviction')) return 'evicted';
  if (!after) return causes.has('expiry') ? 'expired' : 'deleted';
  if (!before) return 'created';
  return causes.has('write') ? 'changed' : 'ttl';
}
