/**
 * The state of a user's machine from feature level 10 on, where the log holds the effect of each command.
 *
 * Invariant: the stored state is the result of the patches in the log, and of nothing else. Only the
 * leader's dry run calls `apply`, and its own copy also changes only by the patch that it has written.
 */

import type { RecordedEffect } from '../../../../core/store/kv/operations/machine.ts';
import type { AnyMachine, ApplyContext } from '../machine.ts';
import { classOf } from '../../../../core/base/codec/tagged-json.ts';
import { shallowCopy } from './data.ts';
import { NO_CHANGE } from './patch.ts';
import { PlainRunner } from './plain-runner.ts';
import { Release, type Outcome } from './release.ts';
import { SavedRunner } from './saved-runner.ts';
import { StoredState } from './stored-state.ts';
import { unfitnessOf } from './unfitness.ts';

type Effect = Omit<RecordedEffect, keyof Outcome> & Outcome;

export class EffectState {
  /** If a dry run has this, it rejects all commands with it, and its node should hand over. */
  unfitness: string | undefined;
  readonly #release: Release;
  readonly #stored: StoredState;
  #runner: PlainRunner | SavedRunner | undefined;
  /** The state for queries, until the next change. */
  #current: object | undefined;

  /** Throws `OMNIKV_INVALID_MACHINE` if the initial state is unusable. Only `copy` passes `original`. */
  constructor(machine: AnyMachine, original?: EffectState) {
    this.#release = original === undefined ? new Release(machine) : original.#release;
    this.#stored = new StoredState(original === undefined ? undefined : original.#stored);
  }

  /** Whether a patch has set the state. Until then, only `firstPatch` and `apply` may be used. */
  get hasState(): boolean {
    return this.#stored.holder.fields !== undefined;
  }

  /** The approximate length of `encode()`. */
  get encodedLength(): number {
    return this.#stored.length;
  }

  /**
   * The state for a query. It may be the stored state itself, so the user's code must get it only
   * through `readOnlyView`. Throws `OMNIKV_INVALID_MACHINE`.
   */
  get current(): object {
    if (this.#current !== undefined) return this.#current;
    const [release, { holder }] = [this.#release, this.#stored];
    if (release.machine.save !== undefined) return (this.#current = release.restore(holder));
    const root = holder.root as object;
    if (release.newFields(holder).length === 0) return root;
    return (this.#current = release.addNewFields(shallowCopy(root, classOf(root)), holder));
  }

  /**
   * The patch that turns no state into the initial one, or into the live state that the commands of
   * an earlier feature level have left. Throws `OMNIKV_INVALID_MACHINE`.
   */
  firstPatch(earlier?: { readonly state: object; readonly fields: readonly string[] }): string {
    const release = this.#release;
    const { state = release.initial(), fields = release.fields } = earlier ?? {};
    return release.firstPatch(state, fields);
  }

  /** Returns the state for a dry run. */
  copy(): EffectState {
    const copy = new EffectState(this.#release.machine, this);
    if (this.hasState) copy.unfitness = unfitnessOf(this.#release, this.#stored.holder);
    return copy;
  }

  /** The patch that turns no state into this one. Equal states have equal encodings. */
  encode(): string {
    return this.#stored.encode();
  }

  apply(patch: string): void {
    if (patch === NO_CHANGE) return;
    this.#stored.apply(patch);
    this.#current = undefined;
    this.#runner = undefined;
  }

  /** Runs a command in the dry run. The effect may still change, until `settle` has returned. */
  run(command: string, context: ApplyContext): Effect {
    const reply = { kind: 'threw', message: this.unfitness ?? '' } as const;
    const effect: Effect = { index: context.index, reply, patch: NO_CHANGE };
    if (this.unfitness !== undefined) return effect;
    const Runner = this.#release.machine.save === undefined ? PlainRunner : SavedRunner;
    this.#runner ??= new Runner(this.#release, this.#stored);
    this.#runner.run({ command, context }, effect);
    this.#current = undefined;
    return effect;
  }

  /** Ends a batch of commands, whose effects are then final. */
  settle(): void {
    this.#runner?.settle();
    this.#current = undefined;
  }
}
