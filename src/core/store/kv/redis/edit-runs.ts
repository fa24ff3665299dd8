/**
 * Collects the edits that repeat an effect's kind on its key, so that a collection can take them in one
 * step. A command with many elements logs an effect for each.
 */

import { MAX_LEAF_BYTES, MAX_LEAF_SIZE } from './collections/tree-nodes.ts';
import type { Edit, EditEffect, Effect, RedisValue } from './model/effect.ts';
import { fieldExpiriesOf, isCollection } from './model/values.ts';

/** No series of one of these empties a collection and then refills it, which would remove its TTL. */
const KINDS: ReadonlySet<Edit['kind']> = new Set([
  'hashPut',
  'hashPutAll',
  'hashRemove',
  'setAdd',
  'setRemove',
  'zsetPut',
  'zsetRemove',
  'pendingPut',
]);

/** These bound the memory of one step and its time, which is about that of a slice (R8). */
export const MAX_RUN_SIZE = 16_384;
export const MAX_RUN_BYTES = 1_024 * 1_024;
/** The limit of a run if `needsShortRuns` holds. This is a multiple of `MAX_LEAF_SIZE`. */
export const SHORT_RUN_SIZE = 2_048;
/** A step may rewrite all leaves of a collection that has at most this many. */
const MAX_REWRITTEN_LEAVES = 4_096;

/**
 * Whether each edit of a run may copy leaves of its own, which takes several times as long. That holds in
 * a large collection, and in a hash with expiring fields, which takes its edits one by one.
 */
export function needsShortRuns(value: RedisValue | undefined): boolean {
  if (!isCollection(value)) return false;
  const leafCount = Math.max(value.size / MAX_LEAF_SIZE, value.storedBytes / MAX_LEAF_BYTES);
  return leafCount > MAX_REWRITTEN_LEAVES || fieldExpiriesOf(value) !== undefined;
}

export interface RunTarget {
  applyOne(effect: Effect): void;
  /** The edits follow `first`, which has been applied, and have its kind and its key. */
  applyRun(first: EditEffect, edits: readonly Edit[]): void;
  /** Without this, a run is never short. */
  needsShortRuns?(effect: EditEffect): boolean;
}

export class EditRuns {
  readonly #target: RunTarget;
  #first: EditEffect | undefined;
  #edits: Edit[] | undefined;
  #size = 0;
  #sizeBytes = 0;

  constructor(target: RunTarget) {
    this.#target = target;
  }

  /** Applies the effect, whose encoding has this size, now or with a later call. */
  add(effect: Effect, sizeBytes: number): void {
    if (effect.kind === 'edit' && this.#continues(effect)) {
      (this.#edits ??= []).push(effect.edit);
      this.#size += effect.edit.kind === 'hashPutAll' ? MAX_LEAF_SIZE : 1;
      this.#sizeBytes += sizeBytes;
      const endsEarly =
        this.#size === SHORT_RUN_SIZE && this.#target.needsShortRuns?.(effect) === true;
      if (endsEarly || this.#size >= MAX_RUN_SIZE || this.#sizeBytes >= MAX_RUN_BYTES) this.flush();
      return;
    }
    this.flush();
    this.#first = effect.kind === 'edit' ? effect : undefined;
    this.#target.applyOne(effect);
  }

  /** Applies the edits that are waiting. */
  flush(): void {
    const edits = this.#edits;
    if (edits === undefined) return;
    this.#edits = undefined;
    this.#size = this.#sizeBytes = 0;
    this.#target.applyRun(this.#first!, edits);
  }

  #continues({ db, key, edit: { kind } }: EditEffect): boolean {
    const first = this.#first;
    return kind === first?.edit.kind && key === first.key && db === first.db && KINDS.has(kind);
  }
}
