/**
 * Decides after which commands the leader compares whole states, which costs time in proportion to
 * their size. Each kind of command has its own share of the budget, so that a frequent kind cannot
 * use up the comparisons of a rare one.
 */

import {
  COMPARED_STATE_BYTES_PER_SECOND,
  FIRST_COMPARED_COMMANDS,
  MAX_COMPARED_STATE_BYTES,
} from '../../../core/base/limits.ts';

/** What a comparison costs besides the state, in characters. */
const OVERHEAD = 1_024;
/** A kind may save up this much, or the cost of `FIRST_COMPARED_COMMANDS` if that is more. */
const BURST = 256 * 1_024;
/** Further kinds share one budget. */
const MAX_KINDS = 64;
/** A caller will retry a rejected command, which must not pass because the budget has run out. */
const COMPARISONS_AFTER_DIFFERENCE = 64;
const KIND_PREFIX_LENGTH = 256;
const KIND_FIELD = /"(?:kind|type|op|action|command|cmd)":"?([^",}]*)/;
/** The first key of an object, the first string of an array, or a word that is the whole command. */
const FIRST_NAME = /^[{[]"([^"]*)|^"([A-Za-z]*)"$/;

/** What is known about one kind of command. */
export interface CommandKind {
  /** The characters that comparisons have used, and that time has not given back until `atMs`. */
  spent: number;
  atMs: number;
  /** How many more commands are compared, whatever they cost. */
  suspectCount: number;
  /** If this is set, every command of the kind is rejected with it. */
  rejection: string | undefined;
}

export class ComparisonBudget {
  readonly #kinds = new Map<string, CommandKind>();

  /** Commands are opaque, so their kind is a guess from the usual ways to write one. */
  kindOf(command: string): CommandKind {
    const start = command.slice(0, KIND_PREFIX_LENGTH);
    const match = KIND_FIELD.exec(start) ?? FIRST_NAME.exec(start);
    const name = match?.[1] ?? match?.[2] ?? '';
    return this.#kinds.get(name) ?? this.#add(this.#kinds.size < MAX_KINDS ? name : '');
  }

  /** Returns whether a state of this encoded length may be compared now, and charges for it. */
  take(kind: CommandKind, stateLength: number, nowMs: number): boolean {
    const earned = ((nowMs - kind.atMs) / 1_000) * COMPARED_STATE_BYTES_PER_SECOND;
    kind.spent = Math.max(0, kind.spent - earned / this.#kinds.size);
    kind.atMs = nowMs;
    const isSuspect = kind.suspectCount > 0;
    if (isSuspect) kind.suspectCount -= 1;
    if (stateLength >= MAX_COMPARED_STATE_BYTES) return false;
    if (isSuspect) return true;
    const cost = stateLength + OVERHEAD;
    if (kind.spent + cost > Math.max(BURST, FIRST_COMPARED_COMMANDS * cost)) return false;
    kind.spent += cost;
    return true;
  }

  suspect(kind: CommandKind): void {
    kind.suspectCount = COMPARISONS_AFTER_DIFFERENCE;
  }

  #add(name: string): CommandKind {
    return this.#kinds.getOrInsert(name, {
      spent: 0,
      atMs: 0,
      suspectCount: 0,
      rejection: undefined,
    });
  }
}
