/**
 * Reduces a non-linearizable history to a counterexample, the "window", which is minimal unless a
 * search runs out of steps.
 *
 * An operation is dropped if the rest still cannot be ordered when its outcome is treated as
 * unknown, so that it may take effect at any time after its call, or never. The reduction uses
 * QuickXplain (Junker 2004), and its result is checked once more.
 */

import type { BasicEntry } from './data/history.ts';
import {
  relaxed,
  type CertainOperation,
  type KeyHistory,
  type PossibleOperation,
} from './key-history.ts';
import { searchOrder } from './order-search.ts';
import type { StepBudget } from './data/step-budget.ts';
import { usefulOperations } from './useful-operations.ts';
import type { ValueTable } from './data/value-table.ts';

const MAX_STEPS_PER_SEARCH = 100_000;
/**
 * How many operations to try in a pair with the one at which the history becomes impossible to
 * order. Most windows are such a pair.
 */
const MAX_PAIRS_TRIED = 300;

export interface StuckHistory {
  readonly history: KeyHistory;
  /** The operations that returned before this one can be ordered. */
  readonly stuckAt: CertainOperation;
  readonly values: ValueTable;
}

export function smallestWindow(stuck: StuckHistory, budget: StepBudget): readonly BasicEntry[] {
  return new WindowSearch(stuck, budget).run();
}

class WindowSearch {
  readonly #stuck: StuckHistory;
  readonly #budget: StepBudget;
  /**
   * Sorted by return. Those outside the subset under test are treated as having unknown outcomes.
   */
  readonly #operations: readonly CertainOperation[];
  readonly #inDoubt: ReadonlyMap<CertainOperation, PossibleOperation | undefined>;

  constructor(stuck: StuckHistory, budget: StepBudget) {
    this.#stuck = stuck;
    this.#budget = budget;
    const { certain } = stuck.history;
    this.#operations = [...certain].sort((a, b) => a.return - b.return || a.call - b.call);
    this.#inDoubt = new Map(certain.map((each) => [each, relaxed(each, stuck.values)]));
  }

  run(): readonly BasicEntry[] {
    const prefix = this.#impossiblePrefix();
    const last = prefix.at(-1)!;
    // Prefer the latest operations, which are the most useful to a reader.
    const before = prefix.slice(0, -1).reverse();
    const pair = this.#pairWith(last, before);
    const window = pair ?? [last, ...this.#explain([last], { isNew: true }, before)];
    // A search that ran out of steps may have dropped too much. In that case, report the whole
    // prefix.
    const isProven = pair !== undefined || this.#isImpossible(window);
    const entries = (isProven ? window : prefix).map(({ entry }) => entry);
    return entries.sort((a, b) => a.call - b.call);
  }

  /**
   * Returns the shortest prefix, by return time, that the step budget can prove to have no order.
   */
  #impossiblePrefix(): readonly CertainOperation[] {
    const operations = this.#operations;
    let possible = operations.indexOf(this.#stuck.stuckAt);
    let impossible = possible + 1;
    while (impossible < operations.length && !this.#isImpossible(operations.slice(0, impossible))) {
      possible = impossible;
      impossible = Math.min(operations.length, 2 * impossible);
    }
    while (impossible - possible > 1) {
      const middle = (possible + impossible) >>> 1;
      if (this.#isImpossible(operations.slice(0, middle))) impossible = middle;
      else possible = middle;
    }
    return operations.slice(0, impossible);
  }

  #pairWith(
    last: CertainOperation,
    others: readonly CertainOperation[],
  ): readonly CertainOperation[] | undefined {
    if (this.#isImpossible([last])) return [last];
    const partner = others
      .slice(0, MAX_PAIRS_TRIED)
      .find((other) => this.#isImpossible([last, other]));
    return partner && [last, partner];
  }

  /** Returns the `candidates` that must be added to `core` so that it cannot be ordered. */
  #explain(
    core: readonly CertainOperation[],
    { isNew }: { readonly isNew: boolean },
    candidates: readonly CertainOperation[],
  ): readonly CertainOperation[] {
    if (candidates.length === 0 || (isNew && this.#isImpossible(core))) return [];
    if (candidates.length === 1) return candidates;
    const middle = candidates.length >>> 1;
    const late = candidates.slice(0, middle);
    const early = candidates.slice(middle);
    const ofEarly = this.#explain([...core, ...late], { isNew: true }, early);
    const isGrown = { isNew: ofEarly.length > 0 };
    const ofLate = this.#explain([...core, ...ofEarly], isGrown, late);
    return [...ofLate, ...ofEarly];
  }

  #isImpossible(core: readonly CertainOperation[]): boolean {
    const { values, history } = this.#stuck;
    const isCore = new Set(core);
    const lastReturn = Math.max(...core.map((operation) => operation.return));
    const possible = history.possible.filter(({ call }) => call <= lastReturn);
    for (const [operation, inDoubt] of this.#inDoubt) {
      if (inDoubt === undefined || isCore.has(operation) || inDoubt.call > lastReturn) continue;
      possible.push(inDoubt);
    }
    const useful = usefulOperations({ certain: core, possible }, values);
    const share = this.#budget.share(MAX_STEPS_PER_SEARCH);
    const before = share.left;
    const result = searchOrder({ certain: core, possible: useful }, values, share);
    this.#budget.spend(before - share.left);
    return result.kind === 'stuck';
  }
}
