/** What a node knows about the release of the machine that it runs, from its initial state. */

import { OmnikvError } from '../../../core/base/errors.ts';
import { checksumOf } from './checksum.ts';
import { classOf } from '../../../core/base/codec/tagged-json.ts';
import { withLaterClock } from './later-clock.ts';
import type { MachineState } from './machine-state.ts';
import type { AnyMachine } from './machine.ts';
import { FAR_LATER_MS, savedChecksum, savesAlike } from './saved-checksum.ts';

/** The history of a state's initial values, which a snapshot stores beside it. */
export interface Lineage {
  /**
   * Identifies the initial state from which this one descends, and the fields that were added since.
   * States of different origins may differ although the machine is correct: a node that has replayed
   * the whole log lacks a field that `initial()` has dropped, and a node with a snapshot still has it.
   */
  readonly origin: number;
  /** The keys of all initial states that this state has met. */
  readonly fields: readonly string[];
}

/** The origin of a snapshot that has none, because 0.10.0 or an earlier release wrote it. */
const UNKNOWN_ORIGIN = 0;
/** The keys of these states are data, and not fields. */
const COLLECTIONS = new Set(['Array', 'Map', 'Set', 'Uint8Array', 'Buffer']);

export class MachineCode {
  /**
   * Nodes compare only what was recorded under their own revision. It covers the machine's `revision`
   * and its initial state, and is undefined if the checks are off.
   */
  readonly revision: number | undefined;
  /** The lineage of the initial state. */
  readonly lineage: Lineage;
  readonly #machine: AnyMachine;
  readonly #encodedInitial: string;
  readonly #savedInitial: number | undefined;

  /** `initial` has run no command. Throws `OMNIKV_INVALID_MACHINE` if `initial()` is not repeatable. */
  constructor(machine: AnyMachine, initial: MachineState) {
    this.#machine = machine;
    this.#encodedInitial = initial.checkpoint();
    const state = machine.initial();
    const saved = (this.#savedInitial = savedChecksum(machine, state));
    const again = withLaterClock(FAR_LATER_MS, () => savedChecksum(machine, machine.initial()));
    const isSteady = saved !== undefined && savesAlike(machine, state, saved);
    const isChecked = machine.isChecked !== false;
    if (isChecked && isSteady && again !== saved) throw unrepeatableInitial(machine);
    const origin = isSteady ? saved : checksumOf(state);
    this.lineage = { origin, fields: fieldsOf(initial.current) };
    this.revision = isChecked ? checksumOf([machine.revision ?? 0, origin]) : undefined;
  }

  /** Whether `save` gives this state the same checksum whenever it is called. */
  savesAlike(state: object, checksum: number): boolean {
    const machine = this.#machine;
    // A `save` that has its own reference to the clock does not see the later one, but it now gives
    // the initial state another checksum than at the start.
    return (
      savesAlike(machine, state, checksum) &&
      savedChecksum(machine, machine.initial()) === this.#savedInitial
    );
  }

  /**
   * Gives a state from a snapshot the fields that `initial()` has gained since, and returns its new
   * lineage. A field that the snapshot knows stays absent, because `apply` may have deleted it.
   */
  adopt(state: MachineState, stored: Partial<Lineage>): Lineage {
    const { origin = UNKNOWN_ORIGIN, fields = this.lineage.fields } = stored;
    const known = new Set(fields);
    const added = this.lineage.fields.filter((field) => !known.has(field));
    if (added.length === 0) return { origin, fields };
    const initial = state.restore(this.#encodedInitial) as Record<string, unknown>;
    state.amend((current) => {
      for (const field of added) {
        // `restore` may have computed the field from the old ones.
        if (Reflect.get(current, field) === undefined) Reflect.set(current, field, initial[field]);
      }
    });
    return {
      // The sum is the same whether a node has met the fields in one release or in several.
      origin: added.reduce((sum, field) => (sum + checksumOf(field)) >>> 0, origin),
      fields: [...fields, ...added].sort(),
    };
  }
}

export function fieldsOf(state: object): string[] {
  return COLLECTIONS.has(classOf(state)) ? [] : Object.keys(state).sort();
}

function unrepeatableInitial({ name }: AnyMachine): OmnikvError {
  const message = `machine ${name} got two different states from initial(), so its nodes would differ from the start`;
  return new OmnikvError('OMNIKV_INVALID_MACHINE', message, {
    suggestions: [
      'Return constants from initial(), and set times and random values with a command.',
      'To accept that nodes differ, set isChecked to false in the machine.',
    ],
  });
}
