/**
 * Checks a history against the order of the log, which most responses reveal: a write reports its
 * index, and a read the index of the state that it saw.
 *
 * The log order must agree with real time. Given that, a transaction is one step on each of its
 * keys at the same index, so the keys can be replayed one by one, and the history is not strictly
 * serializable if any replay fails. An operation of unknown outcome gets its index from a version
 * that only it can have written, because a key's version is the log index of its write.
 */

import type { HeldValue, HistoryEntry, Verdict } from '../data/history.ts';
import { addTo, statementsOf } from '../data/statements.ts';
import { nameOf } from '../data/value-table.ts';
import type { StepBudget } from '../data/step-budget.ts';
import { mayChange, spelledNumber, writtenBy, type Step } from './key-model.ts';
import { replayKey, type Access } from './replay-key.ts';

/** A response showed that a key had this value with some version. */
interface Sighting {
  readonly entry: HistoryEntry;
  readonly key: string;
  readonly value: NonNullable<HeldValue['value']>;
}

/**
 * `searched` holds the keys that the exact search (order-search.ts) also checks. If the replay of
 * such a key exceeds its limits, the verdict is unaffected.
 */
export function replayHistory(
  entries: readonly HistoryEntry[],
  budget: StepBudget,
  searched: ReadonlyMap<string, unknown>,
): Verdict {
  const writes = new Map<number, HistoryEntry>();
  for (const entry of entries) {
    if (entry.at === undefined || isRead(entry)) continue;
    const other = writes.get(entry.at);
    if (other !== undefined) return conflict(entry, other);
    writes.set(entry.at, entry);
  }
  const inferred = new Map<HistoryEntry, number>();
  const unexplained = checkSkips(entries) ?? inferIndices(entries, writes, inferred);
  if (unexplained !== undefined) return unexplained;
  const indexOf = (entry: HistoryEntry): number | undefined => entry.at ?? inferred.get(entry);
  // A read at applied index i precedes the write at index i.
  const rankOf = (entry: HistoryEntry): number => indexOf(entry)! - (isRead(entry) ? 0.5 : 0);
  const ordered = entries
    .filter((entry) => indexOf(entry) !== undefined)
    .sort((a, b) => rankOf(a) - rankOf(b) || a.call - b.call);

  // An operation took effect after all earlier ones were called, and before any later one returned.
  const untils = ordered.map((entry) => entry.return ?? Infinity);
  for (let at = untils.length - 2; at >= 0; at--)
    untils[at] = Math.min(untils[at]!, untils[at + 1]!);
  const accesses = new Map<string, Access[]>();
  let lastCalled = ordered[0];
  for (const [at, entry] of ordered.entries()) {
    if (entry.call > lastCalled!.call) lastCalled = entry;
    const from = lastCalled!.call;
    if ((entry.return ?? Infinity) < from) return conflict(entry, lastCalled!);
    addAccesses(accesses, {
      entry,
      index: indexOf(entry),
      isCertain: true,
      from,
      until: untils[at]!,
    });
  }
  for (const entry of entries) {
    if (indexOf(entry) !== undefined) continue;
    const until = entry.return ?? Infinity;
    addAccesses(accesses, {
      entry,
      index: undefined,
      isCertain: isCertain(entry),
      from: entry.call,
      until,
    });
  }

  let undecided: Verdict | undefined;
  for (const [key, ofKey] of accesses) {
    const outcome = replayKey(ofKey, (version) => writes.has(version), budget);
    if (outcome === 'valid') continue;
    if (outcome !== 'undecided') return { kind: 'invalid', key, window: outcome };
    if (searched.has(key)) continue;
    const reason = `the ${ofKey.length} operations of key ${JSON.stringify(key)} were not replayed within the limits`;
    undecided ??= { kind: 'undecided', reason };
  }
  return undecided ?? { kind: 'valid' };
}

/**
 * Looks for the writer of each version that a response shows but no write claims. If exactly one
 * operation fits, and it cannot have run in part, its index is added to `writes` and `inferred`.
 * Returns an `invalid` verdict if none fits, and otherwise undefined.
 */
function inferIndices(
  entries: readonly HistoryEntry[],
  writes: Map<number, HistoryEntry>,
  inferred: Map<HistoryEntry, number>,
): Verdict | undefined {
  const sightings = new Map<number, Sighting[]>();
  const writers = new Map<string, HistoryEntry[]>();
  for (const entry of entries) {
    for (const step of stepsOf(entry)) {
      const { statement, result } = step;
      const { key } = statement;
      const seen =
        result?.kind === 'conditionFailed'
          ? result.actual
          : result?.kind === 'value'
            ? result
            : undefined;
      if (seen?.value !== undefined && seen.version !== undefined && !writes.has(seen.version)) {
        addTo(sightings, seen.version, { entry, key, value: seen.value });
      }
      const written = entry.at === undefined && mayChange(step) ? writtenBy(statement) : undefined;
      if (written !== undefined) addTo(writers, writeName(key, written), entry);
    }
  }
  for (const [version, all] of sightings) {
    let candidates: ReadonlySet<HistoryEntry> | undefined;
    for (const { entry, key, value } of all) {
      const exact = writers.get(writeName(key, value)) ?? [];
      const counting =
        spelledNumber(value) === undefined ? [] : (writers.get(writeName(key, 'number')) ?? []);
      const copying = writers.get(writeName(key, 'anything')) ?? [];
      candidates = new Set(
        [...exact, ...counting, ...copying].filter(
          (each) =>
            each.call <= entry.return! && !inferred.has(each) && candidates?.has(each) !== false,
        ),
      );
      if (candidates.size === 0)
        return { kind: 'invalid', key, window: [...new Set([all[0]!.entry, entry])] };
    }
    const [writer, another] = candidates!;
    if (another !== undefined || mayRunInPart(writer!)) continue;
    inferred.set(writer!, version);
    writes.set(version, writer!);
  }
  return undefined;
}

/**
 * Whether the operation is a transaction in which some statements may take effect while others fail
 * or are skipped.
 */
function mayRunInPart({ operation }: HistoryEntry): boolean {
  if (operation.kind !== 'transaction') return false;
  return operation.onError === 'continue' || operation.statements.some((each) => 'skips' in each);
}

function checkSkips(entries: readonly HistoryEntry[]): Verdict | undefined {
  for (const entry of entries) {
    const key = findUnskipped(entry)?.statement.key;
    if (key !== undefined) return { kind: 'invalid', key, window: [entry] };
  }
  return undefined;
}

/** Finds a statement that ran although an unmet guard or a failed addition had to skip it. */
function findUnskipped(entry: HistoryEntry): Step | undefined {
  if (entry.operation.kind !== 'transaction' || entry.result?.kind !== 'results') return undefined;
  let skipsLeft = 0;
  for (const step of stepsOf(entry)) {
    const { statement, result } = step;
    if (skipsLeft > 0) {
      if (result?.kind !== 'skipped') return step;
      skipsLeft -= 1;
    } else if ('skips' in statement && result !== undefined) {
      const isMet = result.kind === 'guarded' ? result.isMet : result.kind === 'number';
      if (!isMet) skipsLeft = statement.skips;
    }
  }
  return undefined;
}

function writeName(key: string, written: NonNullable<ReturnType<typeof writtenBy>>): string {
  return JSON.stringify([key, typeof written === 'string' ? written : nameOf(written)]);
}

function addAccesses(accesses: Map<string, Access[]>, common: Omit<Access, 'steps'>): void {
  const byKey = new Map<string, Step[]>();
  for (const step of stepsOf(common.entry)) addTo(byKey, step.statement.key, step);
  for (const [key, steps] of byKey) addTo(accesses, key, { ...common, steps });
}

function stepsOf({ operation, result }: HistoryEntry): readonly Step[] {
  const statements = statementsOf(operation);
  if (result?.kind === 'results') {
    return statements.map((statement, at) => ({ statement, result: result.results[at] }));
  }
  if (result?.kind !== 'aborted') return statements.map((statement) => ({ statement, result }));
  const failed = statements[result.statement]!;
  // The failed statement may have seen changes that were discarded with the transaction.
  const sawChanges = statements
    .slice(0, result.statement)
    .some(
      (statement) => statement.key === failed.key && mayChange({ statement, result: undefined }),
    );
  return sawChanges ? [] : [{ statement: failed, result: result.result }];
}

/** Without a result, only an operation that cannot fail is known to have had its effect. */
function isCertain({ operation, result, return: end }: HistoryEntry): boolean {
  if (end === undefined) return false;
  if (result !== undefined) return true;
  const hasCondition = Object.keys(operation).some((name) => name.startsWith('if'));
  return (operation.kind === 'delete' || operation.kind === 'put') && !hasCondition;
}

function isRead({ operation }: HistoryEntry): boolean {
  return operation.kind === 'get' || operation.kind === 'getMany';
}

function conflict(entry: HistoryEntry, other: HistoryEntry): Verdict {
  return {
    kind: 'invalid',
    key: statementsOf(entry.operation)[0]?.key ?? '',
    window: [other, entry],
  };
}
