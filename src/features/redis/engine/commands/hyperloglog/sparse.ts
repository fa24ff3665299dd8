/**
 * The sparse encoding is a sequence of runs of equal registers:
 *
 *     00llllll            l + 1 zeros
 *     01llllll llllllll   l + 1 zeros
 *     1vvvvvll            l + 1 registers with the value v + 1
 *
 * The same registers have many encodings. Runs are split and joined where Redis does it, so that the
 * same commands produce the same bytes.
 */

import type { Meter } from '../../model/command.ts';
import type { EditedString } from './edited-string.ts';
import { corrupted, HEADER_BYTES } from './format.ts';
import { REGISTER_COUNT, type Registers } from './registers.ts';

const VALUE_TAG = 0x80;
const LONG_ZEROS_TAG = 0x40;
const MAX_VALUE = 32;
const MAX_VALUE_RUN = 4;
const MAX_SHORT_ZEROS = 64;
/** Redis's default for `hll-sparse-max-bytes`. A counter that would exceed it becomes dense. */
const MAX_SPARSE_BYTES = 3_000;
/** A longer string has more runs than there are registers. */
const MAX_VALID_BYTES = HEADER_BYTES + 2 * REGISTER_COUNT;
/** After a change, Redis looks for runs to join in this many steps, beginning one run before it. */
const JOIN_STEPS = 5;
const RUNS_PER_WORK = 4;

function valueOfRun(firstByte: number): number {
  return firstByte & VALUE_TAG ? ((firstByte >> 2) & (MAX_VALUE - 1)) + 1 : 0;
}

function sizeOfRun(firstByte: number): number {
  return firstByte >> 6 === 1 ? 2 : 1;
}

/** Returns the number of registers in the run. `end` is the length of the string. */
function lengthOfRun(bytes: Uint8Array, at: number, end: number): number {
  const first = bytes[at]!;
  if (first & VALUE_TAG) return (first & (MAX_VALUE_RUN - 1)) + 1;
  if (first < LONG_ZEROS_TAG) return first + 1;
  if (at + 1 === end) throw corrupted();
  return (((first - LONG_ZEROS_TAG) << 8) | bytes[at + 1]!) + 1;
}

function encodeRun(value: number, length: number): number[] {
  if (length === 0) return [];
  const last = length - 1;
  if (value > 0) return [VALUE_TAG | ((value - 1) << 2) | last];
  return length <= MAX_SHORT_ZEROS ? [last] : [LONG_ZEROS_TAG | (last >> 8), last & 0xff];
}

/** Raises each of `registers` to the counter's value. Throws unless the runs cover them exactly. */
export function mergeSparse(
  { bytes, length }: Pick<EditedString, 'bytes' | 'length'>,
  registers: Registers,
): void {
  let index = 0;
  for (let at = HEADER_BYTES; at < length; at += sizeOfRun(bytes[at]!)) {
    const value = valueOfRun(bytes[at]!);
    const end = index + lengthOfRun(bytes, at, length);
    if (end > REGISTER_COUNT) throw corrupted();
    for (; value > 0 && index < end; index++) registers[index] = Math.max(registers[index]!, value);
    index = end;
  }
  if (index !== REGISTER_COUNT) throw corrupted();
}

/** The offset of a run, and the index of its first register. */
interface Position {
  readonly at: number;
  readonly index: number;
}

const START: Position = { at: HEADER_BYTES, index: 0 };

export class SparseEditor {
  readonly #string: EditedString;
  readonly #meter: Meter;
  /** A search for a later register begins here, so that a merge passes each run about once. */
  #resume = START;

  constructor(string: EditedString, meter: Meter) {
    this.#string = string;
    this.#meter = meter;
  }

  /** Returns whether the register was below `rank`, or `full` if only the dense encoding can hold it. */
  raise(index: number, rank: number): boolean | 'full' {
    if (rank > MAX_VALUE) return 'full';
    const string = this.#string;
    // An edit moves all the bytes that follow it, and is not charged for them.
    if (string.length > MAX_VALID_BYTES) throw corrupted();
    const { run, previous } = this.#find(index);
    // An edit leaves the start of the previous run in place.
    this.#resume = previous;
    const firstByte = string.bytes[run.at]!;
    const value = valueOfRun(firstByte);
    if (value >= rank) return false;
    const end = run.index + lengthOfRun(string.bytes, run.at, string.length);
    const runs = [
      ...encodeRun(value, index - run.index),
      ...encodeRun(rank, 1),
      ...encodeRun(value, end - index - 1),
    ];
    const growth = runs.length - sizeOfRun(firstByte);
    if (growth > 0 && string.length + growth > MAX_SPARSE_BYTES) return 'full';
    string.replace(run.at, sizeOfRun(firstByte), runs);
    this.#join(previous.at);
    return true;
  }

  /** Returns the run with the register, and the run before it. The first run is its own predecessor. */
  #find(target: number): { readonly run: Position; readonly previous: Position } {
    const { bytes, length } = this.#string;
    const resume = this.#resume;
    const from = target >= resume.index + lengthOfRun(bytes, resume.at, length) ? resume : START;
    let { at, index } = from;
    let previousAt = at;
    let previousIndex = index;
    for (; at < length; at += sizeOfRun(bytes[at]!)) {
      const end = index + lengthOfRun(bytes, at, length);
      if (target < end) break;
      previousAt = at;
      previousIndex = index;
      index = end;
    }
    this.#meter.charge(Math.ceil((at - from.at) / RUNS_PER_WORK));
    if (at >= length) throw corrupted();
    return { run: { at, index }, previous: { at: previousAt, index: previousIndex } };
  }

  /** Joins neighbouring runs of one value, other than 0, that fit into one. */
  #join(from: number): void {
    const string = this.#string;
    for (let at = from, step = 0; step < JOIN_STEPS && at + 1 < string.length; step++) {
      const { bytes, length } = string;
      const value = valueOfRun(bytes[at]!);
      const isSame = value > 0 && valueOfRun(bytes[at + 1]!) === value;
      const sum = isSame ? lengthOfRun(bytes, at, length) + lengthOfRun(bytes, at + 1, length) : 0;
      if (isSame && sum <= MAX_VALUE_RUN) string.replace(at, 2, encodeRun(value, sum));
      else at += sizeOfRun(bytes[at]!);
    }
  }
}
