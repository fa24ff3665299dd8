/**
 * Decides whether a history (the recorded calls and responses of clients) is linearizable.
 *
 * For each key with only basic operations (single-key get, put, delete, increment and
 * compare-and-set, without TTLs), a search looks for a valid order, which is exact. A history with
 * other operations, or whose responses name their log indices, is also replayed in log order.
 * `invalid` is always proven, and is reported even if another key was not decided.
 */

import { assert } from '../../core/base/assert.ts';
import type { BasicEntry, CheckLimits, HistoryEntry, Verdict } from './data/history.ts';
import { addTo, statementsOf } from './data/statements.ts';
import { isBasicOperation } from './models/index.ts';
import { replayHistory } from './replay/replay-history.ts';
import { keyHistoryOf } from './key-history.ts';
import { searchOrder } from './order-search.ts';
import { smallestWindow } from './smallest-window.ts';
import { StepBudget } from './data/step-budget.ts';
import { usefulOperations } from './useful-operations.ts';
import { ValueTable } from './data/value-table.ts';

const DEFAULT_MAX_CHECK_STEPS = 20_000_000;
/** The step budget for minimising a counterexample, once a violation has been found. */
const MAX_WINDOW_STEPS = 5_000_000;

export function checkHistory(entries: readonly HistoryEntry[], limits: CheckLimits = {}): Verdict {
  const { maxSteps = DEFAULT_MAX_CHECK_STEPS, shouldStop } = limits;
  const budget = new StepBudget(maxSteps, shouldStop);
  const searched = searchableKeys(entries);
  let undecided: Verdict | undefined;
  for (const [key, ofKey] of searched) {
    const verdict = checkKey(key, ofKey, budget, limits);
    if (verdict.kind === 'invalid') return verdict;
    if (verdict.kind === 'undecided') undecided ??= verdict;
  }
  if (entries.some((entry) => entry.at !== undefined || !isBasic(entry))) {
    const verdict = replayHistory(entries, new StepBudget(maxSteps, shouldStop), searched);
    if (verdict.kind !== 'valid') return verdict;
  }
  return undecided ?? { kind: 'valid' };
}

function checkKey(
  key: string,
  entries: readonly BasicEntry[],
  budget: StepBudget,
  { maxSteps, shouldStop }: CheckLimits,
): Verdict {
  const values = new ValueTable();
  const { certain, possible } = keyHistoryOf(entries, values);
  const history = { certain, possible: usefulOperations({ certain, possible }, values) };
  const result = searchOrder(history, values, budget);
  switch (result.kind) {
    case 'ordered':
      return { kind: 'valid' };
    case 'stuck': {
      const stuck = { history: { certain, possible }, stuckAt: result.operation, values };
      const window = smallestWindow(stuck, new StepBudget(MAX_WINDOW_STEPS, shouldStop));
      return { kind: 'invalid', key, window };
    }
    case 'exhausted': {
      const name = JSON.stringify(key);
      const limit = budget.isStopped
        ? 'it was told to stop'
        : `${maxSteps ?? DEFAULT_MAX_CHECK_STEPS} steps`;
      return {
        kind: 'undecided',
        reason: `the ${entries.length} operations of key ${name} were not ordered within the limit: ${limit}`,
      };
    }
  }
}

/** Groups the entries by key, for the keys that only basic (format version 1) operations touch. */
function searchableKeys(
  entries: readonly HistoryEntry[],
): ReadonlyMap<string, readonly BasicEntry[]> {
  const keys = new Map<string, BasicEntry[]>();
  const others = new Set<string>();
  for (const entry of entries) {
    assert(entry.return === undefined || entry.return >= entry.call, 'an answer follows its call');
    if (isBasic(entry)) addTo(keys, entry.operation.key, entry);
    else for (const { key } of statementsOf(entry.operation)) others.add(key);
  }
  for (const key of others) keys.delete(key);
  return keys;
}

function isBasic(entry: HistoryEntry): entry is BasicEntry {
  return isBasicOperation(entry.operation);
}
