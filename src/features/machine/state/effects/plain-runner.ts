/** Runs the commands of a machine without `save` on drafts. Each command gets its own patch. */

import { Serializer } from 'node:v8';

import { isCloneError } from '../../../../core/base/error-texts.ts';
import { deepCopy } from './data.ts';
import { joinPatches, NO_CHANGE, type Holder } from './patch.ts';
import type { Call, Outcome, Release } from './release.ts';
import type { StoredState } from './stored-state.ts';
import { WorkingCopy } from './working-copy.ts';

export class PlainRunner {
  readonly #release: Release;
  readonly #stored: StoredState;
  #copy: WorkingCopy | undefined;
  #trustsMethods = true;
  /** The commands of this batch that have succeeded. */
  #successes: Outcome[] = [];

  constructor(release: Release, stored: StoredState) {
    this.#release = release;
    this.#stored = stored;
  }

  run(call: Call, outcome: Outcome): void {
    const { reply, patch } = this.#runOnDrafts(call) ?? this.#runOnRealCopy(call);
    outcome.reply = reply;
    outcome.patch = patch;
    if (reply.kind === 'applied') this.#successes.push(outcome);
  }

  /** Stores the writes of this batch that have bypassed the methods of a large collection. */
  settle(): void {
    const successes = this.#successes;
    this.#successes = [];
    const copy = this.#copy;
    if (copy === undefined || copy.isSpoiled || !copy.beginAudit()) return;
    const patch = attempt(() => copy.toPatch());
    if (patch !== NO_CHANGE) copy.trustsMethods = this.#trustsMethods = false;
    if (patch === undefined || successes.length === 0) {
      copy.undo();
      return;
    }
    this.#commit(copy, patch);
    if (patch === NO_CHANGE) return;
    // Any of the commands may have written, and none must be answered before its write is visible.
    const joined = joinPatches([...successes.map((each) => each.patch), patch]);
    successes.forEach((each, at) => (each.patch = at === 0 ? joined : NO_CHANGE));
  }

  /** Returns undefined if only a run on a real copy can decide the outcome. */
  #runOnDrafts(call: Call): Outcome | undefined {
    let [copy, holder] = [this.#copy, this.#copy?.begin()];
    if (copy === undefined || copy.isSpoiled) {
      copy = this.#copy = new WorkingCopy(this.#stored.holder, this.#trustsMethods);
      holder = copy.begin();
    }
    const failure = { isCloneError: false };
    const onThrow = (thrown: unknown): void => {
      failure.isCloneError ||= attempt(() => isCloneError(thrown as Error)) === true;
    };
    const reply = withCloningOfDrafts(onThrow, () =>
      this.#release.apply(this.#stateOf(holder!), call, onThrow),
    );
    // What is not data may be in an object that has left the state, which the drafts cannot tell.
    const isApplied = reply.kind === 'applied' && !failure.isCloneError;
    const patch = isApplied ? attempt(() => copy.toPatch()) : NO_CHANGE;
    if (isApplied && patch !== undefined) this.#commit(copy, patch);
    else copy.undo();
    return patch === undefined || failure.isCloneError ? undefined : { reply, patch };
  }

  #stateOf(holder: Holder): object {
    const stored = this.#stored.holder;
    const { revision = 0 } = this.#release.machine;
    if (stored.revision !== revision) holder.revision = revision;
    const added = this.#release.newFields(stored);
    if (added.length === 0) return holder.root as object;
    holder.fields!.push(...added);
    return this.#release.addNewFields(holder.root as object, stored);
  }

  #commit(copy: WorkingCopy, patch: string): void {
    copy.rewind();
    copy.commit(this.#stored.apply(patch));
  }

  #runOnRealCopy(call: Call): Outcome {
    // The working copy cannot follow this patch, so its unrecorded writes are stored first.
    const successes = this.#successes;
    this.settle();
    this.#successes = successes;
    const outcome = this.#release.runOnCopy(this.#stored.holder, call);
    if (outcome.patch !== NO_CHANGE) this.#copy = undefined;
    this.#stored.apply(outcome.patch);
    return outcome;
  }
}

/**
 * `structuredClone` rejects a proxy. It is common in `apply`, and too cheap to need a second run.
 * `onThrow` sees each error of `structuredClone` and `v8.serialize`, because `apply` may catch it.
 */
function withCloningOfDrafts<Result>(
  onThrow: (thrown: unknown) => void,
  run: () => Result,
): Result {
  const { structuredClone } = globalThis;
  const writeValue = Reflect.get(Serializer.prototype, 'writeValue');
  const watch = <Value>(action: () => Value): Value => {
    try {
      return action();
    } catch (error) {
      onThrow(error);
      throw error;
    }
  };
  const clone: typeof structuredClone = (value, options) =>
    watch(() =>
      structuredClone(options === undefined ? deepCopy(value, 'thawed') : value, options),
    );
  Reflect.set(globalThis, 'structuredClone', clone);
  Reflect.set(Serializer.prototype, 'writeValue', function (this: Serializer, value: unknown) {
    return watch(() => writeValue.call(this, value));
  });
  try {
    return run();
  } finally {
    Reflect.set(globalThis, 'structuredClone', structuredClone);
    Reflect.set(Serializer.prototype, 'writeValue', writeValue);
  }
}

function attempt<Result>(run: () => Result): Result | undefined {
  try {
    return run();
  } catch {
    return undefined;
  }
}
