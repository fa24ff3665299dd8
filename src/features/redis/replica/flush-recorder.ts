/** Tells the storage of each applied entry that flushes, swaps or replaces a database (Y50, Y52). */

import { MAX_RECORDED_TEXT_LENGTH } from '../../../core/base/limits.ts';
import type { UndoFiles } from '../../../core/store/undo/undo-files.ts';
import { forgottenFlushIdxOf } from '../../../core/store/kv/archive-state.ts';
import {
  REDIS_DATABASES,
  REPLACEMENT_DATABASE,
} from '../../../core/store/kv/model/format-constants.ts';
import { flusherOf, flushTimeOf, type Flusher } from '../../../core/store/kv/redis/flush-note.ts';
import type { Effect } from '../../../core/store/kv/redis/model/effect.ts';
import type { RecordedChange } from '../../../core/store/wire/kept-flushes.ts';
import type { StateMachine } from '../../../core/node/replica/ports/state-machine.ts';

/** What the effects of the current entry have done so far. */
interface Pending {
  readonly databases: Map<RecordedChange['change'], Set<number>>;
  keyCount: number;
  sizeBytes: number;
  flusher?: Flusher | undefined;
  timeMs?: number | undefined;
}

export class FlushRecorder {
  readonly #files: UndoFiles;
  readonly #stateMachine: StateMachine;
  readonly #wallMs: () => number;
  /** By database. The files lack a flush if they keep nothing for an undo. */
  readonly #lastFlushes = new Map<number, { readonly index: number; readonly timeMs: number }>();
  #pending: Pending | undefined;

  constructor(files: UndoFiles, stateMachine: StateMachine, wallMs: () => number) {
    this.#files = files;
    this.#stateMachine = stateMachine;
    this.#wallMs = () => Math.max(0, Math.floor(wallMs()));
    files.attach({
      appliedIdx: () => stateMachine.appliedIdx,
      forgottenIdx: () => forgottenFlushIdxOf(stateMachine),
      wallMs: this.#wallMs,
    });
  }

  onClearing(db: number, keyCount: number, sizeBytes: number): void {
    if (!this.#note('flushed', db)) return;
    this.#pending!.keyCount += keyCount;
    this.#pending!.sizeBytes += sizeBytes;
  }

  onEffect(effect: Effect): void {
    if (effect.kind === 'exchange') this.#note('replaced', effect.db);
    else if (effect.kind === 'swap')
      for (const db of [effect.db, effect.otherDb]) this.#note('swapped', db);
    else if (this.#pending !== undefined) {
      this.#pending.flusher ??= flusherOf(effect);
      this.#pending.timeMs ??= flushTimeOf(effect);
    }
  }

  /** Must be called after each entry of effects. */
  onApplied(): void {
    const pending = this.#pending;
    if (pending === undefined) return;
    this.#pending = undefined;
    for (const [change, databases] of pending.databases) {
      const flush = change === 'flushed' ? pending : undefined;
      const index = this.#stateMachine.appliedIdx - 1;
      for (const db of databases) {
        if (flush?.timeMs !== undefined) this.#lastFlushes.set(db, { index, timeMs: flush.timeMs });
        else if (change === 'replaced') this.#lastFlushes.delete(db);
      }
      this.#files.add({
        index,
        timeMs: pending.timeMs ?? this.#wallMs(),
        change,
        databases: [...databases].sort((a, b) => a - b),
        user: unlessLong(flush?.flusher?.user),
        credential: unlessLong(flush?.flusher?.credential),
        keyCount: flush?.keyCount ?? 0,
        sizeBytes: flush?.sizeBytes ?? 0,
        replacement: change === 'replaced' ? this.#replacement() : undefined,
        dropped: flush !== undefined && flush.timeMs === undefined ? 'olderLeader' : undefined,
      });
    }
  }

  /** Returns the time of each database's last flush, unless it was replaced since or the flush was forgotten. */
  openFlushes(): ReadonlyMap<number, number> {
    const forgottenIdx = forgottenFlushIdxOf(this.#stateMachine);
    const open = [...this.#lastFlushes].filter(([, { index }]) => index >= forgottenIdx);
    return new Map(open.map(([db, { timeMs }]) => [db, timeMs]));
  }

  onLoaded(appliedIdx: number): void {
    this.#pending = undefined;
    // The snapshot may hide an undo.
    this.#lastFlushes.clear();
    this.#files.snapshotLoaded(appliedIdx);
  }

  /** Returns false for a hidden database, and for one that the entry has already changed in this way. */
  #note(change: RecordedChange['change'], db: number): boolean {
    if (db >= REDIS_DATABASES) return false;
    this.#pending ??= { databases: new Map(), keyCount: 0, sizeBytes: 0 };
    const databases = this.#pending.databases.getOrInsert(change, new Set());
    const isNew = !databases.has(db);
    databases.add(db);
    return isNew;
  }

  #replacement(): RecordedChange['replacement'] {
    const notes = this.#stateMachine.store.redis.database(REPLACEMENT_DATABASE);
    const value = notes.get('exchanged')?.value;
    if (typeof value !== 'object' || value.type !== 'list') return undefined;
    const [id, plan] = Array.from(value.range(0, value.size), unlessLong);
    return id === undefined || plan === undefined ? undefined : { id, plan };
  }
}

function unlessLong(text: string | undefined): string | undefined {
  return text !== undefined && text.length <= MAX_RECORDED_TEXT_LENGTH ? text : undefined;
}
