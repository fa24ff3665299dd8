/**
 * Prunes the search for a linearizable order (order-search.ts) by counting what the operations that
 * are not yet placed in the order still need: which states (values of the key) the search may
 * leave, and which are not worth producing.
 *
 * If every value is written only once, this detects a wrong order at the next write instead of many
 * responses later. It rejects only what no order could repair, and treats states as equal only if
 * no later response can distinguish them.
 */

import type { BasicOperation, BasicResult } from './data/history.ts';
import type { CertainOperation, PossibleOperation } from './key-history.ts';
import { madeBy, modelOf, neededBy } from './models/index.ts';
import { NumberIslands, type Island } from './number-islands.ts';
import { ABSENT, type State, type ValueTable } from './data/value-table.ts';

interface Demand {
  /** The only state in which the operation is legal, if there is exactly one. */
  readonly state: State | undefined;
  /** The states in which the operation is legal, if there are several. */
  readonly alternatives: readonly State[];
  /** Whether legality depends on the `StateKind`, such as whether the key has a value. */
  readonly isOfKind: boolean;
  /** Whether the operation depends on the state in any other way that cannot be listed. */
  readonly isOther: boolean;
  readonly made: State | 'anyNumber' | undefined;
}

export type StateKind = 'absent' | 'number' | 'other';

export class StateDemand {
  readonly #values: ValueTable;
  readonly #demands: readonly Demand[];
  readonly #islands: NumberIslands;
  readonly #islandOfState = new Map<State, Island | undefined>();
  /** For each state, how many unplaced operations require it, could write it, or could use it. */
  readonly #needs: number[] = [];
  readonly #makers: number[] = [];
  readonly #wants: number[] = [];
  /**
   * How many unplaced operations need, or could write, a number in each island: a range within
   * which increments of unknown outcome might lead from one number to another.
   */
  readonly #islandNeeds: number[] = [];
  readonly #islandMakers: number[] = [];
  #numberMakers = 0;
  #kindNeeds = 0;
  #otherNeeds = 0;

  constructor(
    certain: readonly CertainOperation[],
    possible: readonly PossibleOperation[],
    values: ValueTable,
  ) {
    this.#values = values;
    this.#demands = certain.map(({ entry }) => demandOf(entry.operation, entry.result, values));
    this.#islands = this.#findIslands(certain, possible);
    for (let index = 0; index < certain.length; index++) this.unplaced(index);
    for (const operation of possible) this.unused(operation);
  }

  /**
   * False if an unplaced operation needs `state` and nothing could restore it. The counts must
   * already exclude the operation that is being placed.
   */
  mayLeave(state: State, next: State): boolean {
    if (count(this.#needs, state) === 0 || count(this.#makers, state) > 0) return true;
    if (this.#numberMakers === 0 || state === ABSENT) return false;
    const island = this.#islandOf(state);
    if (island === undefined) return false;
    return count(this.#islandMakers, island) > 0 || this.#islandOf(next) === island;
  }

  /** Whether no unplaced operation can distinguish this state from another of the same kind. */
  isJunk(state: State): boolean {
    if (this.#otherNeeds > 0) return false;
    if (count(this.#needs, state) > 0 || count(this.#wants, state) > 0) return false;
    if (this.#numberMakers === 0) return true;
    const island = this.#islandOf(state);
    return island === undefined || count(this.#islandNeeds, island) === 0;
  }

  /**
   * A junk state (see `isJunk`) is worth producing only if it changes the `StateKind` and a later
   * response depends on that.
   */
  isWorthMaking(state: State, next: State): boolean {
    if (!this.isJunk(next)) return true;
    return this.#kindNeeds > 0 && this.kindOf(state) !== this.kindOf(next);
  }

  kindOf(state: State): StateKind {
    if (state === ABSENT) return 'absent';
    return this.#values.numberOf(state) === undefined ? 'other' : 'number';
  }

  placed(index: number): void {
    this.#count(this.#demands[index]!, -1);
  }

  unplaced(index: number): void {
    this.#count(this.#demands[index]!, 1);
  }

  used(operation: PossibleOperation): void {
    this.#countPossible(operation, -1);
  }

  unused(operation: PossibleOperation): void {
    this.#countPossible(operation, 1);
  }

  #count({ state, alternatives, isOfKind, isOther, made }: Demand, by: number): void {
    if (state !== undefined) {
      add(this.#needs, state, by);
      this.#countIslandNeed(state, by);
    }
    for (const alternative of alternatives) {
      add(this.#wants, alternative, by);
      this.#countIslandNeed(alternative, by);
    }
    if (isOfKind) this.#kindNeeds += by;
    if (isOther) this.#otherNeeds += by;
    if (made !== undefined) this.#countMade(made, by);
  }

  #countPossible({ operation, written }: PossibleOperation, by: number): void {
    this.#countMade(written ?? 'anyNumber', by);
    const wanted = modelOf(operation).wants(operation, this.#values);
    if (wanted === undefined) {
      if (operation.kind !== 'increment') this.#kindNeeds += by;
      return;
    }
    for (const state of wanted) {
      add(this.#wants, state, by);
      this.#countIslandNeed(state, by);
    }
  }

  #countIslandNeed(state: State, by: number): void {
    const island = this.#islandOf(state);
    if (island !== undefined) add(this.#islandNeeds, island, by);
  }

  #countMade(made: State | 'anyNumber', by: number): void {
    if (made === 'anyNumber') {
      this.#numberMakers += by;
      return;
    }
    add(this.#makers, made, by);
    const island = this.#islandOf(made);
    if (island !== undefined) add(this.#islandMakers, island, by);
  }

  #islandOf(state: State): Island | undefined {
    if (this.#islandOfState.has(state)) return this.#islandOfState.get(state);
    const number = this.#values.numberOf(state);
    const island = number === undefined ? undefined : this.#islands.of(number);
    this.#islandOfState.set(state, island);
    return island;
  }

  #findIslands(
    certain: readonly CertainOperation[],
    possible: readonly PossibleOperation[],
  ): NumberIslands {
    const states = new Set<State>([ABSENT]);
    const increments: bigint[] = [];
    const note = (operation: BasicOperation, made: Demand['made']): void => {
      if (typeof made === 'number') states.add(made);
      else if (made === 'anyNumber' && operation.kind === 'increment')
        increments.push(operation.by);
    };
    certain.forEach(({ entry }, index) => {
      const { state, alternatives, made } = this.#demands[index]!;
      if (state !== undefined) states.add(state);
      for (const alternative of alternatives) states.add(alternative);
      note(entry.operation, made);
    });
    for (const { operation, written } of possible) note(operation, written ?? 'anyNumber');
    const numbers = [...states].map((state) => this.#values.numberOf(state));
    return new NumberIslands(
      numbers.filter((number) => number !== undefined),
      increments,
    );
  }
}

function demandOf(
  operation: BasicOperation,
  result: BasicResult | undefined,
  values: ValueTable,
): Demand {
  const made = madeBy(operation, result, values);
  const needed = neededBy(operation, result, values);
  const state = needed?.length === 1 ? needed[0] : undefined;
  const alternatives = needed !== undefined && needed.length > 1 ? needed : [];
  const isUnlisted = needed === undefined;
  const isOfKind =
    isUnlisted &&
    (result?.kind === 'deleted' ||
      result?.kind === 'notANumber' ||
      (operation.kind === 'put' && result !== undefined));
  return { state, alternatives, isOfKind, isOther: isUnlisted && !isOfKind, made };
}

function count(counts: readonly number[], at: number): number {
  return counts[at] ?? 0;
}

function add(counts: number[], at: number, by: number): void {
  counts[at] = count(counts, at) + by;
}
