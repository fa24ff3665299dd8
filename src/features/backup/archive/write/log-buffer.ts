/** Collects the entries of one history into log objects. */

import { assertRule } from '../../../../core/base/assert.ts';
import { LOG_PAGE_BYTES } from '../../../../core/base/limits.ts';
import { packEntries } from '../../../../core/store/wire/packed-entries.ts';
import { mayChangeData } from '../model/changes-data.ts';
import { AGREEMENT_MS, clocksAgree, type ClockStep, type Reading } from '../model/clocks.ts';
import {
  beginEra,
  CLOCK_TOLERANCE_MS,
  fallOf,
  pass,
  passReading,
  type Position,
} from '../model/position.ts';
import { encodeBlock } from '../model/records.ts';

/** The clocks are recorded this often without entries, so that no pause looks like an absence. */
const TIME_RECORD_MS = 1_000;

export interface ClosedLog {
  readonly start: Position;
  readonly end: Position;
  readonly blocks: readonly Uint8Array[];
}

export class LogBuffer {
  /** The objects that wait to be stored, oldest first. */
  readonly closed: ClosedLog[] = [];
  readonly end: Position;
  /** The size of the open object, and whether it changes any user's data. */
  sizeBytes = 0;
  hasWrites = false;
  #start: Position;
  #blocks: Uint8Array[] = [];
  /** The entries that are in no block yet. */
  #entries: Uint8Array[] = [];
  /** The index after the entries of the last block. */
  #packedIdx: number;
  #recordedMs: number;
  /** The latest reading, which the next block will have. */
  #reading: Reading | undefined;

  constructor(start: Position) {
    this.#start = { ...start };
    this.end = { ...start };
    this.#packedIdx = start.idx;
    this.#recordedMs = start.timeMs;
  }

  get isEmpty(): boolean {
    return this.end.idx === this.#start.idx && this.end.timeMs === this.#start.timeMs;
  }

  /** Adds the entries that came with the reading. */
  add(entries: readonly Uint8Array[], reading: Reading): void {
    this.#reading = reading;
    let blockBytes = 0;
    for (const entry of entries) {
      const fallenMs = fallOf(this.end, entry);
      if (fallenMs !== undefined) this.#fall(fallenMs);
      if (blockBytes > 0 && blockBytes + entry.length > LOG_PAGE_BYTES) {
        this.#endBlock();
        blockBytes = 0;
      }
      pass(this.end, entry);
      this.#entries.push(entry);
      this.hasWrites ||= mayChangeData(entry);
      blockBytes += entry.length;
    }
    if (this.end.idx === reading.idx) this.#caughtUp(reading);
    else this.#endBlock();
  }

  /** Closes an object with the step at once, because the step concerns times that are stored. */
  addStep(step: ClockStep): void {
    this.#beginEra(() =>
      Object.assign(this.end, { era: this.end.era + 1, isDisputed: true, step }),
    );
    this.close();
  }

  close(): void {
    this.#endBlock();
    assertRule(
      this.#packedIdx === this.end.idx,
      'Y3',
      'an object lacks entries that its name states',
    );
    this.closed.push({ start: this.#start, end: { ...this.end }, blocks: this.#blocks });
    this.#start = { ...this.end };
    this.#blocks = [];
    this.sizeBytes = 0;
    this.hasWrites = false;
  }

  /** Records that no write from before the leader's time in the reading is missing. */
  #caughtUp(reading: Reading): void {
    const { end } = this;
    const { era, reading: last = reading } = end;
    if (reading.leaderMs < end.timeMs - CLOCK_TOLERANCE_MS) this.#fall(reading.leaderMs);
    // A reader searches an era by the archiver's time too, so that time must not fall in one either.
    else if (reading.answeredMs < last.answeredMs - AGREEMENT_MS)
      this.#beginEra(() => (end.era += 1));
    end.timeMs = Math.max(end.timeMs, reading.leaderMs);
    const hasChanged =
      end.reading === undefined || end.era !== era || end.isDisputed === clocksAgree(reading);
    // Writes after a held stamp have no other time than this one.
    const isHeld = end.stampMs > end.timeMs;
    const isDue = isHeld || end.timeMs - this.#recordedMs >= TIME_RECORD_MS;
    if (hasChanged || isDue || this.#entries.length > 0) this.#endBlock(hasChanged);
  }

  #fall(timeMs: number): void {
    this.#beginEra(() => beginEra(this.end, timeMs));
  }

  #beginEra(changeEnd: () => void): void {
    this.close();
    changeEnd();
    this.#start = { ...this.end };
    this.#recordedMs = this.end.timeMs;
  }

  #endBlock(isForced = false): void {
    const { idx, timeMs: untilMs } = this.end;
    if (this.#entries.length === 0 && untilMs === this.#recordedMs && !isForced) return;
    const firstIdx = idx - this.#entries.length;
    assertRule(firstIdx === this.#packedIdx, 'Y4', 'a block does not continue the previous one');
    this.#packedIdx = idx;
    const reading = this.#reading;
    const block = encodeBlock({ firstIdx, untilMs, entries: packEntries(this.#entries), reading });
    if (reading !== undefined) passReading(this.end, reading);
    this.#blocks.push(block);
    this.sizeBytes += block.length;
    this.#entries = [];
    this.#recordedMs = untilMs;
  }
}
