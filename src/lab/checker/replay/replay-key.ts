/**
 * Replays the operations on one key in log order.
 *
 * Some operations have no known log index: deletes, touches (changes of a TTL), failures, expiries,
 * and writes of unknown outcome. The replay therefore keeps every state that they could have led to
 * (the "candidates"), and postpones each operation until it returns. The cost is linear unless many
 * such operations overlap.
 *
 * A write of unknown outcome and index stands for any one change of the key after its call. That
 * can excuse a wrong response, but never rejects a right one.
 */

import type { HistoryEntry } from '../data/history.ts';
import type { Value } from '../../../core/store/kv/model/value.ts';
import { nameOf, ValueTable } from '../data/value-table.ts';
import type { StepBudget } from '../data/step-budget.ts';
import {
  applyStep,
  earliestExpiry,
  mayChange,
  writtenBy,
  type KeyState,
  type Step,
} from './key-model.ts';

/**
 * The return of one operation may lead to this many candidates before the key counts as undecided.
 */
const MAX_CANDIDATES = 20_000;
/** A report shows this many of the latest changes before the operation that failed. */
const REPORTED_CHANGES = 3;

/** What one operation did to this key, at some time between `from` and `until`. */
export interface Access {
  readonly entry: HistoryEntry;
  readonly steps: readonly Step[];
  readonly index: number | undefined;
  /**
   * False if the operation may have had no effect: its outcome is unknown, and so is its log index.
   */
  readonly isCertain: boolean;
  readonly from: number;
  readonly until: number;
}

/** An operation without an index that was called and has not returned. */
interface Open {
  readonly id: number;
  readonly access: Access;
  /**
   * Operations with equal effects have equal strings. Undefined if the operation changes nothing.
   */
  readonly effect: string | undefined;
}

/** One explanation of all responses so far. */
interface Candidate {
  readonly state: KeyState;
  /** How many operations with an index this candidate has replayed. */
  readonly position: number;
  /** The ids of the open operations that this candidate has replayed, in ascending order. */
  readonly done: readonly number[];
  /** How many operations of unknown outcome this candidate has used. */
  readonly guessCount: number;
}

/**
 * Returns the conflicting entries if the replay fails. In `accesses`, those with an index must come
 * first, in log order.
 */
export function replayKey(
  accesses: readonly Access[],
  isTaken: (version: number) => boolean,
  budget: StepBudget,
): 'valid' | 'undecided' | readonly HistoryEntry[] {
  const events = accesses
    .flatMap((access, id) => [
      { time: access.from, isReturn: false, id },
      ...(access.isCertain ? [{ time: access.until, isReturn: true, id }] : []),
    ])
    .sort((a, b) => (a.time === b.time ? +a.isReturn - +b.isReturn : a.time - b.time));
  const replay = new KeyReplay(accesses, isTaken, budget);
  const changes: HistoryEntry[] = [];
  for (const { time, isReturn, id } of events) {
    if (!isReturn) {
      replay.called(id);
      continue;
    }
    const { entry, steps } = accesses[id]!;
    const outcome = replay.returned(id, time);
    if (outcome === 'undecided') return outcome;
    if (outcome === 'stuck') return [...changes.slice(-REPORTED_CHANGES), entry];
    if (steps.some(mayChange)) changes.push(entry);
  }
  return 'valid';
}

class KeyReplay {
  readonly #accesses: readonly Access[];
  readonly #isTaken: (version: number) => boolean;
  readonly #budget: StepBudget;
  #candidates: readonly Candidate[] = [{ state: 'absent', position: 0, done: [], guessCount: 0 }];
  /** How many operations with an index were called. */
  #calledCount = 0;
  /** The open operations, sorted by return time. */
  #open: Open[] = [];
  /** What the operations of unknown outcome that were called so far can do. */
  readonly #unknown = { count: 0, mayWrite: false, removesFrom: Infinity };
  readonly #valueIds = new Map<Value, number>();
  readonly #values = new ValueTable();

  constructor(
    accesses: readonly Access[],
    isTaken: (version: number) => boolean,
    budget: StepBudget,
  ) {
    this.#accesses = accesses;
    this.#isTaken = isTaken;
    this.#budget = budget;
  }

  called(id: number): void {
    const access = this.#accesses[id]!;
    const changes = access.steps.filter(mayChange);
    if (access.index !== undefined) this.#calledCount += 1;
    else if (access.isCertain) {
      this.#open.push({ id, access, effect: changes.length === 0 ? undefined : effectOf(access) });
      this.#open.sort((a, b) => a.access.until - b.access.until);
    } else if (changes.length > 0) {
      const unknown = this.#unknown;
      unknown.count += 1;
      for (const { statement } of changes) {
        unknown.mayWrite ||= writtenBy(statement) !== undefined;
        const ttlMs =
          'ttlMs' in statement && statement.ttlMs !== 'keep' ? statement.ttlMs : undefined;
        const mayRemove = statement.kind === 'delete' || statement.kind === 'copy';
        const from = mayRemove ? access.from : earliestExpiry(access.from, ttlMs);
        unknown.removesFrom = Math.min(unknown.removesFrom, from);
      }
    }
  }

  /** Extends the candidates until they include the operation, and drops those that cannot. */
  returned(id: number, now: number): 'replayed' | 'stuck' | 'undecided' {
    const hasIndex = this.#accesses[id]!.index !== undefined;
    const fewestGuesses = new Map<string, number>();
    const survivors = new Map<string, Candidate>();
    const queue = [...this.#candidates];
    for (const next of queue) {
      if (!this.#budget.take() || fewestGuesses.size > MAX_CANDIDATES) return 'undecided';
      const candidate = this.#withObservers(next);
      const name = this.#nameOf(candidate);
      if ((fewestGuesses.get(name) ?? Infinity) <= candidate.guessCount) continue;
      fewestGuesses.set(name, candidate.guessCount);
      if (hasIndex ? candidate.position > id : candidate.done.includes(id)) {
        survivors.set(name, { ...candidate, done: candidate.done.filter((each) => each !== id) });
      } else for (const successor of this.#successors(candidate, now)) queue.push(successor);
    }
    this.#open = this.#open.filter((open) => open.id !== id);
    this.#candidates = [...survivors.values()];
    return survivors.size > 0 ? 'replayed' : 'stuck';
  }

  *#successors(candidate: Candidate, now: number): Generator<Candidate> {
    const { state, position, done, guessCount } = candidate;
    if (position < this.#calledCount) {
      const after = this.#apply(candidate, this.#accesses[position]!);
      if (after !== undefined) yield { ...candidate, state: after, position: position + 1 };
    }
    // Among operations with equal effects, only the one that returns first needs to be tried.
    const tried = new Set<string>();
    for (const { id, access, effect } of this.#open) {
      if (effect === undefined || tried.has(effect) || done.includes(id)) continue;
      tried.add(effect);
      const after = this.#apply(candidate, access);
      if (after !== undefined) yield { ...candidate, state: after, done: withId(done, id) };
    }
    if (state !== 'absent' && state.expiresFrom <= now) yield { ...candidate, state: 'absent' };
    const { count, mayWrite, removesFrom } = this.#unknown;
    if (guessCount >= count) return;
    const guessed = { ...candidate, guessCount: guessCount + 1 };
    if (state !== 'absent' && removesFrom <= now) yield { ...guessed, state: 'absent' };
    if (!mayWrite) return;
    const expiresFrom = Math.min(removesFrom, state === 'absent' ? Infinity : state.expiresFrom);
    const minVersion = this.#minVersionOf(candidate);
    yield { ...guessed, state: { value: undefined, version: undefined, minVersion, expiresFrom } };
  }

  /** An operation that changes nothing is best replayed as soon as its result is possible. */
  #withObservers(candidate: Candidate): Candidate {
    let { done } = candidate;
    for (const { id, access, effect } of this.#open) {
      if (effect !== undefined || done.includes(id)) continue;
      if (this.#apply(candidate, access) !== undefined) done = withId(done, id);
    }
    return done === candidate.done ? candidate : { ...candidate, done };
  }

  #apply(candidate: Candidate, { entry, steps, index }: Access): KeyState | undefined {
    const minVersion = index ?? this.#minVersionOf(candidate);
    const context = { call: entry.call, version: index, minVersion, isTaken: this.#isTaken };
    let state: KeyState | undefined = candidate.state;
    for (const step of steps) state = state && applyStep(state, step, context);
    return state;
  }

  #minVersionOf({ position }: Candidate): number {
    return this.#accesses[position - 1]?.index ?? 0;
  }

  #nameOf({ state, position, done }: Candidate): string {
    if (state === 'absent') return `${position} ${done.join()}`;
    const { value, version, minVersion, expiresFrom } = state;
    const valueId = value === undefined ? '?' : this.#idOf(value);
    return `${position} ${done.join()} ${version ?? `${minVersion}+`} ${valueId} ${expiresFrom}`;
  }

  /** Strings and bytes may be large, so their names are computed once. */
  #idOf(value: Value): string | number {
    if (value.kind === 'u64') return nameOf(value);
    if (!this.#valueIds.has(value)) this.#valueIds.set(value, this.#values.stateOf(value));
    return this.#valueIds.get(value)!;
  }
}

function effectOf({ entry, steps }: Access): string {
  const startsTtl = steps.some(
    ({ statement }) => 'ttlMs' in statement || statement.kind === 'copy',
  );
  return JSON.stringify([startsTtl && entry.call, steps], (_name, part: unknown) =>
    typeof part === 'bigint' ? String(part) : part,
  );
}

function withId(ids: readonly number[], id: number): readonly number[] {
  return [...ids, id].sort((a, b) => a - b);
}
