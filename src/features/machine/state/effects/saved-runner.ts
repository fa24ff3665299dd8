/**
 * Runs the commands of a machine with `save` on a real instance, which lasts between commands. The
 * instance is saved and compared with the stored state once for each batch.
 */

import { ComparisonBudget } from '../comparison-budget.ts';
import { applyPatch, type Holder } from './patch.ts';
import { rejection, type Call, type Outcome, type Release } from './release.ts';
import type { StoredState } from './stored-state.ts';

type Pending = readonly [Call, Outcome];

/** How often a difference must repeat before it counts, because `apply` may be random. */
const CONFIRMATIONS = 8;
const MAX_RECENT_CALLS = 16;
const NOT_SAVED =
  'the command had no effect, because the state has a part that a restart would lose: correct save and restore, and restart the nodes';

export class SavedRunner {
  readonly #release: Release;
  readonly #stored: StoredState;
  readonly #budget = new ComparisonBudget();
  #instance: object | undefined;
  /** The commands that have succeeded on the instance, but are not in the stored state yet. */
  readonly #pending: Pending[] = [];
  readonly #recentCalls: Call[] = [];

  constructor(release: Release, stored: StoredState) {
    this.#release = release;
    this.#stored = stored;
  }

  run(call: Call, outcome: Outcome): void {
    const kind = this.#budget.kindOf(call.command);
    if (kind.rejection === undefined) {
      const isCompared =
        this.#release.machine.isChecked !== false &&
        this.#budget.take(kind, this.#stored.length, call.context.nowMs);
      if (isCompared) this.settle();
      if (!isCompared || this.#instance === undefined) this.#enqueue(call, outcome);
      else if (!this.#runCompared(call, outcome)) kind.rejection = NOT_SAVED;
      if (this.#recentCalls.push(call) > MAX_RECENT_CALLS) this.#recentCalls.shift();
    }
    if (kind.rejection !== undefined) Object.assign(outcome, rejection(kind.rejection));
  }

  /** The first pending command gets the patch, so none is answered before its change is visible. */
  settle(): void {
    const pending = this.#pending.splice(0);
    const [, first] = pending[0] ?? [];
    if (first === undefined) return;
    try {
      first.patch = this.#release.patchOf(this.#instance!, this.#stored.holder);
    } catch (error) {
      this.#instance = undefined;
      if (pending.length === 1) Object.assign(first, rejection(error));
      else {
        // Halving finds the command that has left something unsavable.
        this.#runAgain(pending.splice(0, pending.length >> 1));
        this.#runAgain(pending);
      }
      return;
    }
    this.#stored.apply(first.patch);
  }

  #enqueue(call: Call, outcome: Outcome): void {
    try {
      this.#instance ??= this.#release.restore(this.#stored.holder);
    } catch (error) {
      Object.assign(outcome, rejection(error));
      return;
    }
    outcome.reply = this.#release.apply(this.#instance, call);
    if (outcome.reply.kind === 'applied') {
      this.#pending.push([call, outcome]);
      return;
    }
    // The command may have changed the instance before it threw.
    this.#instance = undefined;
    if (this.#pending.length === 0) return;
    this.#runAgain(this.#pending.splice(0));
    // The earlier commands may be random, so this one must see what they have done now.
    this.#enqueue(call, outcome);
  }

  #runAgain(pending: readonly Pending[]): void {
    for (const [call, outcome] of pending) this.#enqueue(call, outcome);
    this.settle();
  }

  /**
   * What `save` omits would last until the next election, and then vanish. So some commands also run
   * on restored instances. Returns false if the command depends on something that is not saved.
   */
  #runCompared(call: Call, outcome: Outcome): boolean {
    const stored = this.#stored.holder;
    // The restored runs come before and after the other, so a clock cannot be why only they agree.
    const restored = this.#release.runOnCopy(stored, call);
    let live = this.#runOn(this.#instance!, stored, call);
    const isRepeated = (): boolean => isSame(restored, this.#release.runOnCopy(stored, call));
    if (!isSame(live, restored) && isConfirmed(isRepeated)) {
      this.#instance = undefined;
      if (isConfirmed(() => this.#reproducesLoss(call))) return false;
      live = restored;
    }
    if (live.reply.kind !== 'applied') this.#instance = undefined;
    Object.assign(outcome, live);
    this.#stored.apply(live.patch);
    return true;
  }

  /** A rare random result also differs from all restored runs, but a second instance does not repeat it. */
  #reproducesLoss(call: Call): boolean {
    const release = this.#release;
    return [() => release.restore(this.#stored.holder), () => release.initial()].some((create) => {
      try {
        const instance = create();
        for (const each of this.#recentCalls) release.apply(instance, each);
        const saved: Holder = {};
        applyPatch(saved, release.firstPatch(instance, this.#stored.holder.fields!));
        return !isSame(this.#runOn(instance, saved, call), release.runOnCopy(saved, call));
      } catch {
        return false;
      }
    });
  }

  #runOn(instance: object, stored: Holder, call: Call): Outcome {
    try {
      return this.#release.runOn(instance, stored, call);
    } catch (error) {
      return rejection(error);
    }
  }
}

function isSame(a: Outcome, b: Outcome): boolean {
  return a.patch === b.patch && JSON.stringify(a.reply) === JSON.stringify(b.reply);
}

function isConfirmed(holds: () => boolean): boolean {
  for (let count = 0; count < CONFIRMATIONS; count++) if (!holds()) return false;
  return true;
}
