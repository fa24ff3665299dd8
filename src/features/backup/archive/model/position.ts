/** Follows a log entry by entry, and knows what identifies the place and what time it is there. */

import { crc32 } from '../../../../core/base/codec/checksum.ts';
import { isClockEntry, wallTimeOf } from '../../../../core/store/kv/operations/command-codec.ts';
import { AGREEMENT_MS, clocksAgree, type ClockStep, type Reading } from './clocks.ts';

/** Identifies the end of a log. */
export interface Tail {
  /** The index of the next entry. */
  idx: number;
  /** The index of the last entry with a time, or 0 if none is known. */
  anchorIdx: number;
  /** The checksum of the entries from `anchorIdx` on. Two logs that agree in it are one (Y6). */
  tailCrc: number;
}

export interface Position extends Tail {
  /** How often the time has fallen, or the archiver's clock has changed. */
  era: number;
  /** The time from which it last fell, or 0. The objects that show the fall may be pruned. */
  peakMs: number;
  /** The latest time of this era, from an entry or from the leader's answer to the archiver. */
  timeMs: number;
  /** The latest time of this era's entries. */
  entryMs: number;
  /** The time in the last stamp. */
  stampMs: number;
  /** The last reading of the two clocks. Formats 1 and 2 have none. */
  reading?: Reading | undefined;
  /** Whether the clocks have disagreed, or one was seen to change, from that reading on (Y21). */
  isDisputed: boolean;
  /** The last step of the archiver's clock. Each one begins an era. */
  step?: ClockStep | undefined;
  /**
   * If the log ends with held stamps, the tail before them. Another log may have the same held stamp
   * at the same index, so this tail must agree too. Objects do not store it.
   */
  beforeHeld?: Tail | undefined;
}

/** The clocks of two leaders may differ by this much before the time counts as fallen. */
export const CLOCK_TOLERANCE_MS = 100;
/** An entry is stamped before it is decided, so the leader may have answered with a later time. */
const MAX_DECISION_MS = 60_000;

export function positionAt(idx: number, timeMs = 0): Position {
  return {
    idx,
    anchorIdx: 0,
    tailCrc: 0,
    era: 0,
    peakMs: 0,
    timeMs,
    entryMs: 0,
    stampMs: 0,
    isDisputed: false,
  };
}

/**
 * Whether the entry repeats the last stamp. Below feature level 6, a leader does that while its
 * clock is earlier, so the writes that follow have an unknown time.
 */
export function isHeldStamp(position: Position, entry: Uint8Array): boolean {
  return position.stampMs > 0 && !isClockEntry(entry) && wallTimeOf(entry) === position.stampMs;
}

/** Returns the entry's time if the time falls with it. */
export function fallOf(position: Position, entry: Uint8Array): number | undefined {
  const timeMs = wallTimeOf(entry);
  if (timeMs === 0) return undefined;
  const floorMs = Math.max(
    position.entryMs - CLOCK_TOLERANCE_MS,
    position.timeMs - MAX_DECISION_MS,
  );
  return timeMs < floorMs && !isHeldStamp(position, entry) ? timeMs : undefined;
}

export function beginEra(position: Position, timeMs: number): void {
  position.era += 1;
  position.isDisputed ||= position.timeMs - timeMs > AGREEMENT_MS;
  position.peakMs = position.timeMs;
  position.timeMs = timeMs;
  position.entryMs = 0;
}

export function pass(position: Position, entry: Uint8Array): void {
  const timeMs = wallTimeOf(entry);
  const isHeld = timeMs > 0 && isHeldStamp(position, entry);
  const { idx, anchorIdx, tailCrc, beforeHeld } = position;
  position.beforeHeld = isHeld ? (beforeHeld ?? { idx, anchorIdx, tailCrc }) : undefined;
  if (isHeld) position.isDisputed = true;
  if (timeMs > 0) {
    position.anchorIdx = position.idx;
    position.tailCrc = 0;
    if (!isHeld) {
      position.timeMs = Math.max(position.timeMs, timeMs);
      position.entryMs = Math.max(position.entryMs, timeMs);
    }
    if (!isClockEntry(entry)) position.stampMs = timeMs;
  }
  position.tailCrc = crc32(entry, position.tailCrc);
  position.idx += 1;
}

/** Whether the reading casts doubt on the times of the entries up to the position. */
export function disputes(reading: Reading, { timeMs }: Position): boolean {
  return !clocksAgree(reading) || timeMs > reading.leaderMs + AGREEMENT_MS;
}

/** Passes the reading at the end of a block. It is of a later index if the archiver was behind. */
export function passReading(position: Position, reading: Reading): void {
  if (reading.idx > position.idx) position.isDisputed ||= disputes(reading, position);
  else [position.reading, position.isDisputed] = [reading, !clocksAgree(reading)];
}

export function isSameLog(one: Tail, other: Tail): boolean {
  return one.anchorIdx === other.anchorIdx && one.tailCrc === other.tailCrc;
}
