/**
 * Rolls the leader's dry run back, and keeps rollbacks from starving the other commands (F9).
 *
 * A rollback takes time in proportion to the state, so a few commands a second that need one can
 * arrive faster than the leader undoes them. Once commands have waited too long, the leader therefore
 * tries all waiting ones on the damaged state, which it is about to discard anyway. It *sheds* those
 * that would need a rollback as well: they are recorded as failed, and never run. One rollback then
 * serves the whole backlog.
 *
 * A trial on a damaged state is only a forecast. No command succeeds because of it, and the caller of
 * a shed command learns that the leader was overloaded, not what `apply` threw.
 */

import { SLICE_MS } from '../../../core/base/limits.ts';
import type { Clock } from '../../../core/base/platform/ports/index.ts';
import type { DryRun } from '../../../core/store/kv/kv-state-machine.ts';
import { SHED_MESSAGE, type RecordedFailure } from '../../../core/store/kv/operations/machine.ts';
import type { Storage } from '../../../core/log/omnipaxos/model/storage-port.ts';
import { decodeEntry } from '../../../core/node/replica/outcomes/decode-entry.ts';
import type { Consensus } from '../../../core/node/replica/ports/consensus.ts';

const READ_BYTES = 16 * 1_024;
/** Shedding begins once a command has waited this long for the rollbacks of earlier ones. */
const MAX_WAIT_MS = 1_000;
/** Shedding goes on for this long after a rollback before which a command was shed. */
const SHED_PERIOD_MS = 1_000;

export interface RollbacksOptions {
  readonly consensus: Pick<Consensus, 'getAcceptedIdx'>;
  readonly storage: Pick<Storage<Uint8Array>, 'entries'>;
  readonly clock: Clock;
}

/** An instance belongs to one dry run. */
export class Rollbacks {
  readonly #options: RollbacksOptions;
  /** The entries that the dry run has yet to pass below this index have waited for `#waitedMs`. */
  #waitingIdx = 0;
  #waitedMs = 0;
  #lastDurationMs = 0;
  #shedsUntilMs = -Infinity;
  readonly #shedIndices = new Set<number>();

  constructor(options: RollbacksOptions) {
    this.#options = options;
  }

  rollBack(dryRun: DryRun): void {
    const { consensus, clock } = this.#options;
    if (dryRun.stateMachine.appliedIdx >= this.#waitingIdx) {
      this.#waitingIdx = consensus.getAcceptedIdx();
      this.#waitedMs = 0;
    }
    const shedCount = this.#shedIndices.size;
    if (this.#waitedMs >= MAX_WAIT_MS || clock.nowMs() < this.#shedsUntilMs) this.#shed(dryRun);
    const startedAtMs = clock.nowMs();
    dryRun.application.rollBack();
    const nowMs = clock.nowMs();
    this.#lastDurationMs = nowMs - startedAtMs;
    this.#waitedMs += this.#lastDurationMs;
    if (this.#shedIndices.size > shedCount) this.#shedsUntilMs = nowMs + SHED_PERIOD_MS;
  }

  /** Returns the outcome of the entry that the dry run applies next, if its command was shed. */
  takeShed(index: number): RecordedFailure | undefined {
    return this.#shedIndices.delete(index) ? { index, message: SHED_MESSAGE } : undefined;
  }

  /** Takes at most about as long as a rollback. The next one continues with the remaining entries. */
  #shed({ stateMachine, application }: DryRun): void {
    const { consensus, storage, clock } = this.#options;
    const endsAtMs = clock.nowMs() + Math.max(this.#lastDurationMs, SLICE_MS);
    const endIdx = consensus.getAcceptedIdx();
    for (let next = stateMachine.appliedIdx; next < endIdx;) {
      for (const entry of storage.entries(next, endIdx, READ_BYTES, 'byReference')) {
        const index = next++;
        if (this.#shedIndices.has(index)) continue;
        const command = decodeEntry(entry, index);
        if (command.kind !== 'request' && command.kind !== 'oneShot') continue;
        const { operation } = command;
        if (operation.kind !== 'apply') continue;
        if (application.forecastsRollback(operation, index)) this.#shedIndices.add(index);
        if (clock.nowMs() >= endsAtMs) return;
      }
    }
  }
}
