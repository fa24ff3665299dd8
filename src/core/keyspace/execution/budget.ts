/**
 * The work and the memory that one command, script or EXEC may use. Work is counted and not timed,
 * so a busy machine never aborts a harmless script.
 */

import type { Meter } from '../model/command.js';
import { DiscardError } from '../model/errors.js';

export interface BudgetLimits {
  readonly workUnits: number;
  readonly memoryBytes: number;
}

export class OutOfWork extends DiscardError {
  constructor(workUnits: number) {
    super(
      `ERR the command, script or transaction needs more than ${workUnits} units of work, and was discarded. ` +
        'Split it, use the SCAN commands, or raise work_limit under [redis] in the configuration of every node',
    );
  }
}

export class Budget implements Meter {
  readonly #limits: BudgetLimits;
  #unitsLeft: number;
  #bytesLeft: number;

  constructor(limits: BudgetLimits) {
    this.#limits = limits;
    this.#unitsLeft = limits.workUnits;
    this.#bytesLeft = limits.memoryBytes;
  }

  get usedUnits(): number {
    return this.#limits.workUnits - Math.max(0, this.#unitsLeft);
  }

  charge(units: number): void {
    if ((this.#unitsLeft -= units) < 0) throw new OutOfWork(this.#limits.workUnits);
  }

  allocate(bytes: number): void {
    if ((this.#bytesLeft -= bytes) >= 0) return;
    throw new DiscardError(
      `ERR the command, script or transaction allocates more than ${this.#limits.memoryBytes} bytes, and was discarded. ` +
        'Split it, or read the data in ranges',
    );
  }
}
