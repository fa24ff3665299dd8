/**
 * Orders the reads and the rounds that use the same variables of a library (G63).
 *
 * A round changes variables when it runs, but its writes become visible only when its entry is
 * applied. A read in between sees the earlier keys, so it counts as earlier than the round. That order
 * is wrong if the round has changed the variables, or if the read changes variables that the round has
 * used. Such a read waits for the entry. Meanwhile it reserves the variables, because a stream of rounds
 * could otherwise starve it. Calls that change no variables never wait for each other.
 */

import type { Undo } from '../../lua/index.ts';

/** The point of the log at which a batch runs. */
export interface Place {
  readonly mode: 'round' | 'read';
  /** In a round, the length of the log with the batch's entry. For a read, the length whose effects it sees. */
  readonly idx: number;
}

/** The lengths of the log that hold every round which has used, or has changed, one set of variables. */
export interface Turn {
  usedIdx: number;
  changedIdx: number;
}

/** Stops a unit that must run again when its turn has come. */
export class OutOfTurn extends Error {
  readonly turn: Turn;

  constructor(turn: Turn) {
    super('the variables are in use');
    this.turn = turn;
  }
}

export class Turns {
  place: Place = { mode: 'read', idx: 0 };
  /** The length of the log that holds every round which has used any variables. */
  #usedIdx = 0;
  #reserved = new Set<Turn>();
  readonly #undo: Undo[];

  /** `undo` receives the steps that take back what a round has noted here. */
  constructor(undo: Undo[]) {
    this.#undo = undo;
  }

  get hasReservations(): boolean {
    return this.#reserved.size > 0;
  }

  /** New variables may replace ones that an unapplied round has used before they were reset. */
  create(): Turn {
    return { usedIdx: this.#usedIdx, changedIdx: this.#usedIdx };
  }

  /** Throws `OutOfTurn` unless the running batch may use the variables. */
  enter(turn: Turn): void {
    const { mode, idx } = this.place;
    if (mode === 'read' && turn.changedIdx > idx) this.#reserve(turn);
    if (mode === 'round' && this.#reserved.has(turn)) throw new OutOfTurn(turn);
  }

  /** Notes a finished call. Throws `OutOfTurn` if the caller must undo the call's changes. */
  leave(turn: Turn, hasChanged: boolean): void {
    const { mode, idx } = this.place;
    if (mode === 'read') {
      if (hasChanged && turn.usedIdx > idx) this.#reserve(turn);
    } else if (turn.usedIdx !== idx || (hasChanged && turn.changedIdx !== idx)) {
      this.#advance(turn, idx, hasChanged ? idx : turn.changedIdx);
    }
  }

  /** Whether a batch that was out of turn would be so again. */
  isBlocked(turn: Turn, { mode, idx }: Place): boolean {
    return this.#reserved.has(turn) && (mode === 'round' || turn.usedIdx > idx);
  }

  /** Ends all reservations but the given ones, and returns whether any has ended. */
  releaseExcept(awaited: readonly Turn[]): boolean {
    const { size } = this.#reserved;
    this.#reserved = this.#reserved.intersection(new Set(awaited));
    return this.#reserved.size < size;
  }

  /** Starts again with a log of this length, of whose rounds nothing is known. */
  restartAt(idx: number): void {
    this.#usedIdx = idx;
    this.#reserved.clear();
  }

  #reserve(turn: Turn): never {
    this.#reserved.add(turn);
    throw new OutOfTurn(turn);
  }

  #advance(turn: Turn, usedIdx: number, changedIdx: number): void {
    const [usedBefore, changedBefore, anyBefore] = [turn.usedIdx, turn.changedIdx, this.#usedIdx];
    this.#undo.push(() => {
      turn.usedIdx = usedBefore;
      turn.changedIdx = changedBefore;
      this.#usedIdx = anyBefore;
    });
    turn.usedIdx = this.#usedIdx = usedIdx;
    turn.changedIdx = changedIdx;
  }
}
