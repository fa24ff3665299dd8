/**
 * Records how a run changes the tables and variables that earlier runs have left, so that the host
 * can undo the run.
 *
 * Each mutable object stores the number of the run that created it, and only older objects are
 * recorded. A run that changes nothing old therefore pays one comparison for each store.
 *
 * A step restores raw slots, and is recorded before they change. Undoing is then exact, down to the
 * order of `pairs`, even if the budget ends in the middle of an operation.
 */

import { allocate } from './meter.ts';

export type Undo = () => void;

/** A closure with its context, and its place in the list. */
const UNDO_BYTES = 128;

export const journal = {
  /** The number of the run that is being recorded, or 0 if none is. */
  run: 0,
  /** What the run's steps have cost, less the copies of whole tables that this has paid for. */
  creditBytes: 0,
};

let steps: Undo[] | undefined;
let runCount = 0;

/** Appends to `list` the steps that undo `action`. The host must call them in reverse order. */
export function withJournal<Outcome>(list: Undo[], action: () => Outcome): Outcome {
  journal.run = ++runCount;
  journal.creditBytes = 0;
  steps = list;
  try {
    return action();
  } finally {
    journal.run = 0;
    steps = undefined;
  }
}

/** The caller must not have made the change yet, because the budget may end here. */
export function record(step: Undo): void {
  allocate(UNDO_BYTES);
  journal.creditBytes += UNDO_BYTES;
  steps!.push(step);
}

/** Records the present value of a property, which the caller is about to change. */
export function save<Owner extends object>(owner: Owner, key: keyof Owner): void {
  const old = owner[key];
  record(() => (owner[key] = old));
}

/** A variable that may outlive the run which creates it. */
export interface Cell<Content> {
  value: Content;
  /** The run that has created the cell, or has recorded its earlier value. */
  run: number;
}

export function cellOf<Content>(value: Content): Cell<Content> {
  return { value, run: journal.run };
}

export function setCell<Content>(cell: Cell<Content>, value: Content): void {
  if (cell.run < journal.run) {
    save(cell, 'value');
    cell.run = journal.run;
  }
  cell.value = value;
}
