/** What the loops of commands charge the meter. One unit stands for 10 to 20 ns. */

import type { ByteString } from '../../../codec/byte-string.js';
import type { Meter } from '../../model/command.js';

/** One step of an iterator over a collection. */
export const STEP_UNITS = 3;
/** One descent of a collection's tree. */
export const SEEK_UNITS = 20;
/** The memory of a slot in an array, together with a small object that it refers to. */
export const ITEM_BYTES = 48;

/** The tree of a larger collection does not fit the processor's caches. */
const MAX_CACHED_SIZE = 32_768;

export function seekUnits(size: number): number {
  return size > MAX_CACHED_SIZE ? 2 * SEEK_UNITS : SEEK_UNITS;
}

/** Looking an element up among `size` others hashes and compares all of its bytes. */
export function lookupUnits(element: ByteString, size = 0): number {
  return seekUnits(size) + (element.length >>> 3);
}

/** Comparing or copying bytes runs in native code. */
export function copyUnits(length: number): number {
  return 1 + (length >>> 7);
}

/** Charges for an array of `count` elements that the caller is about to gather. */
export function reserveItems(meter: Meter, count: number, unitsEach = STEP_UNITS): void {
  meter.allocate(count * ITEM_BYTES);
  meter.charge(count * unitsEach);
}

/** Charges for sorting `count` strings, or items that hold strings, with `totalBytes` in all. */
export function chargeForSort(meter: Meter, count: number, totalBytes: number): void {
  meter.charge(Math.ceil(Math.log2(count + 1) * (2 * count + totalBytes / 128)));
}
