/** The error with which `simulate` rejects. */

import { OmnikvError, type ErrorId } from '../../core/base/errors.ts';

/** Where a simulation failed, and what the replicas held. */
export interface SimulationFinding {
  readonly seed: number;
  /** The log index of the command; undefined if no single command is to blame. */
  readonly index?: number | undefined;
  readonly command?: unknown;
  /** The state that has failed `check`, as `save` returns it. Empty after any other failure. */
  readonly states?: readonly unknown[];
  readonly cause?: unknown;
}

/** A simulation has failed. Passing `seed` to `simulate` repeats it. */
export class SimulationError extends OmnikvError {
  override readonly name = 'SimulationError';
  readonly seed: number;
  /** The log index of the command; undefined if no single command is to blame. */
  readonly index: number | undefined;
  readonly command: unknown;
  /** The state that has failed `check`, as `save` returns it. Empty after any other failure. */
  readonly states: readonly unknown[];

  /** Programs have no need to call this; `simulate` does. */
  constructor(code: ErrorId, message: string, finding: SimulationFinding) {
    const { seed, cause } = finding;
    super(code, `seed ${seed}: ${message}`, {
      cause,
      suggestions: [`Pass { seed: ${seed} } to repeat this run.`],
    });
    this.seed = seed;
    this.index = finding.index;
    this.command = finding.command;
    this.states = finding.states ?? [];
  }
}
