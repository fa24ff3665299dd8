/** Collects the checksums of the leader's dry run, until a record takes them into the log (F11). */

import type { DryRunChecks } from '../../../core/store/kv/application.ts';
import {
  MAX_RECORDED_RESULTS,
  type RecordedChecks,
  type RecordedState,
} from '../../../core/store/kv/operations/machine.ts';
import type { Checksums } from './repeater.ts';

export interface CheckRecorderOptions {
  readonly revision: number;
  readonly origin: number;
  /** Computes the checksum of the dry run's state, if that can be saved. */
  readonly stateChecksum: () => number | undefined;
}

export class CheckRecorder implements DryRunChecks {
  readonly #options: CheckRecorderOptions;
  #fromIdx = 0;
  #results: number[] = [];
  #state: RecordedState | undefined;
  #request: 'none' | 'waiting' | 'due' = 'none';

  constructor(options: CheckRecorderOptions) {
    this.#options = options;
  }

  get collected(): RecordedChecks | undefined {
    if (this.#results.length === 0) return undefined;
    const { revision } = this.#options;
    return { revision, fromIdx: this.#fromIdx, results: this.#results, state: this.#state };
  }

  get stateIdx(): number | undefined {
    return this.#state?.index;
  }

  get isStateDue(): boolean {
    return this.#request === 'due';
  }

  /** Notes that the command at `index` has succeeded. */
  add(index: number, { result, state }: Checksums): void {
    if (this.#results.length === 0) this.#fromIdx = index;
    while (this.#fromIdx + this.#results.length < index) this.#results.push(0);
    this.#results.push(result);
    if (state !== undefined) this.#setState(state);
    else if (this.#request === 'waiting') this.#request = 'due';
  }

  fits(index: number): boolean {
    return this.#results.length === 0 || index < this.#fromIdx + MAX_RECORDED_RESULTS;
  }

  requestState(): void {
    this.#request = 'waiting';
  }

  addDueState(): void {
    const checksum = this.#options.stateChecksum();
    if (checksum === undefined) this.#request = 'none';
    else this.#setState(checksum);
  }

  clear(): void {
    this.#results = [];
    this.#state = undefined;
  }

  #setState(checksum: number): void {
    const index = this.#fromIdx + this.#results.length - 1;
    this.#state = { index, origin: this.#options.origin, checksum };
    this.#request = 'none';
  }
}
