/**
 * Compares what a command has done on this node with what the leader has recorded. A node that
 * differs stops before it answers the command, serves a read or takes a snapshot (F11).
 */

import { OmnikvError } from '../../../core/base/errors.ts';
import type { RecordedSuccess } from '../../../core/store/kv/operations/machine.ts';
import { checksumOf } from './checksum.ts';
import type { MachineCode } from './machine-code.ts';
import type { MachineState } from './machine-state.ts';
import type { AnyMachine } from './machine.ts';
import { savedChecksum } from './saved-checksum.ts';

const WAYS_ON = [
  'If the code has changed by mistake, start the node with the old code.',
  'If the change is intended, or corrects apply, save or restore, raise the revision of the machine on all nodes. Commands since the last snapshot then get their new effect.',
  'If the nodes still differ, set isChecked to false in the machine, and replace all nodes but the one whose state you trust.',
];

export class Verifier {
  /** Whether the leader compares states with this node, but has not after the last command. */
  awaitsComparison = false;
  readonly #machine: AnyMachine;
  readonly #code: MachineCode;
  #comparesStates = true;

  constructor(machine: AnyMachine, code: MachineCode) {
    this.#machine = machine;
    this.#code = code;
  }

  /** `state` has just run the command at `index`. Throws `OMNIKV_COMMAND_DIVERGED`. */
  verify(state: MachineState, origin: number, index: number, recorded?: RecordedSuccess): void {
    this.awaitsComparison = false;
    if (recorded === undefined || recorded.revision !== this.#code.revision) return;
    if (checksumOf(state.lastResult) !== recorded.result) throw this.#diverged('result', index);
    this.awaitsComparison = recorded.state === undefined;
    if (recorded.state?.origin !== origin || !this.#comparesStates) return;
    const checksum = savedChecksum(this.#machine, state.current);
    if (checksum === undefined || checksum === recorded.state.checksum) return;
    if (this.#code.savesAlike(state.current, checksum)) throw this.#diverged('state', index);
    this.#comparesStates = false;
  }

  #diverged(what: 'result' | 'state', index: number): OmnikvError {
    const message = `machine ${this.#machine.name} has another ${what} on this node after the command at log index ${index} than the leader recorded. Its code has changed, or is not deterministic. The data is intact`;
    return new OmnikvError('OMNIKV_COMMAND_DIVERGED', message, { suggestions: WAYS_ON });
  }
}
