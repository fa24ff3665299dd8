/**
 * Decides which commands may share a run with a WATCH (G15).
 *
 * A WATCH needs the position of its lookup in the log, and the answer to a batch names only an entry.
 * That is exact for a batch of reads. An entry with writes may also hold changes before and after the
 * lookup, so a WATCH joins writes only if its EXEC is the next write of the same run. The leader then
 * executes them in one step, in which no key can change. If it stops the batch before that EXEC, the
 * entry has no change after the lookup.
 */

import { MAX_REDIS_KEY_BYTES } from '../../../../core/store/kv/model/format-constants.ts';
import { unitBytes } from '../../engine/batch/batch.ts';
import type { Users } from '../events/users.ts';
import type { UnitPlan } from './plan.ts';

/** The WATCH commands of one transaction in the run that is being collected, whose EXEC is not. */
interface Open {
  readonly transaction: UnitPlan['watchesFor'];
  /** The position of the first one among the run's plans. */
  readonly at: number;
  count: number;
  hasLongKey: boolean;
}

export class RunWatches {
  readonly #users: Pick<Users, 'mayUseAllNames' | 'learnPrefixes'>;
  #open: Open | undefined;

  constructor(users: Pick<Users, 'mayUseAllNames' | 'learnPrefixes'>) {
    this.#users = users;
  }

  /** Whether the run has a WATCH without its EXEC. */
  get isOpen(): boolean {
    return this.#open !== undefined;
  }

  /**
   * Gives an EXEC the watches that earlier runs have recorded. Returns false if one of its WATCH
   * commands has failed.
   */
  prepare(plan: UnitPlan): boolean {
    const transaction = plan.executes;
    if (transaction === undefined) return true;
    const countInRun = this.#open?.transaction === transaction ? this.#open.count : 0;
    if (transaction.unsettledWatchCount > countInRun) return false;
    if (transaction.watches.size > plan.unit.watches.length) {
      plan.unit = { ...plan.unit, watches: [...transaction.watches.values()] };
      plan.sizeBytes = unitBytes(plan.unit);
    }
    return true;
  }

  /** An EXEC must not run if its WATCH fails, so it joins only lookups that the leader will allow. */
  admits({ executes, isRead, unit }: UnitPlan): boolean {
    const open = this.#open;
    if (open === undefined || (isRead && executes === undefined)) return true;
    if (executes !== open.transaction || open.hasLongKey) return false;
    this.#users.learnPrefixes(unit);
    return this.#users.mayUseAllNames(unit);
  }

  /** Notes the plan that has joined the run at this position. */
  add({ watchesFor: transaction, executes, unit }: UnitPlan, at: number): void {
    if (executes !== undefined) this.#open = undefined;
    if (transaction === undefined) return;
    // A WATCH of another transaction has ended without its EXEC, and its position no longer matters.
    if (this.#open?.transaction !== transaction)
      this.#open = { transaction, at, count: 0, hasLongKey: false };
    this.#open.count++;
    this.#open.hasLongKey ||= unit.commands.some(([, key]) => key!.length > MAX_REDIS_KEY_BYTES);
  }

  /** Ends the run. Returns the position of the first WATCH that lacks its EXEC, if there is one. */
  end(): number | undefined {
    const at = this.#open?.at;
    this.#open = undefined;
    return at;
  }
}
