/**
 * Sorts by numbers, several times faster than the sort of an array does. Hashes and most scores are spread
 * evenly, so distributing them over as many buckets leaves little to compare.
 */

/** A bucket with more numbers than this is distributed again, instead of sorted by insertion. */
const MAX_INSERTED_COUNT = 16;
/** A bucket that is still crowded after this many distributions is left to the sort of an array. */
const MAX_DEPTH = 3;

/**
 * Returns the positions of the numbers, none of which may be NaN, in ascending order. `sortTies` gets each
 * group of positions with equal numbers, in ascending order of position, and may change it in place.
 */
export function sortedPositionsOf(
  numbers: readonly number[],
  sortTies: (positions: Int32Array) => void,
): Int32Array {
  const positions = new Int32Array(numbers.length);
  for (let at = 0; at < positions.length; at++) positions[at] = at;
  distribute(positions, { numbers, sortTies }, 1);
  return positions;
}

interface Job {
  readonly numbers: readonly number[];
  readonly sortTies: (positions: Int32Array) => void;
}

function distribute(positions: Int32Array, job: Job, depth: number): void {
  const { numbers } = job;
  const { length } = positions;
  const { min, max } = finiteRangeOf(positions, numbers);
  const scale = length / (max - min);
  if (depth > MAX_DEPTH || !(scale > 0 && scale < Infinity)) {
    // The difference of equal infinities is NaN.
    positions.set([...positions].sort((a, b) => numbers[a]! - numbers[b]! || 0));
    reportTies(positions, 0, length, job);
    return;
  }
  const buckets = new Int32Array(length);
  const starts = new Int32Array(length + 2);
  for (let at = 0; at < length; at++) {
    const scaled = (numbers[positions[at]!]! - min) * scale;
    starts[(buckets[at] = Math.floor(Math.max(0, Math.min(length, scaled))))]! += 1;
  }
  for (let bucket = 1; bucket < starts.length; bucket++) starts[bucket]! += starts[bucket - 1]!;
  const unsorted = positions.slice();
  for (let at = length - 1; at >= 0; at--) positions[--starts[buckets[at]!]!] = unsorted[at]!;
  for (let bucket = 0; bucket <= length; bucket++) {
    const from = starts[bucket]!;
    const to = starts[bucket + 1]!;
    if (to - from > MAX_INSERTED_COUNT) distribute(positions.subarray(from, to), job, depth + 1);
    else if (to - from > 1) insertEach(positions, from, to, job);
  }
}

function finiteRangeOf(positions: Int32Array, numbers: readonly number[]) {
  let [min, max] = [Infinity, -Infinity];
  for (const position of positions) {
    const number = numbers[position]!;
    if (number < min && number > -Infinity) min = number;
    if (number > max && number < Infinity) max = number;
  }
  return { min, max };
}

function insertEach(positions: Int32Array, from: number, to: number, job: Job): void {
  const { numbers } = job;
  for (let next = from + 1; next < to; next++) {
    const position = positions[next]!;
    let at = next;
    for (; at > from && numbers[positions[at - 1]!]! > numbers[position]!; at--)
      positions[at] = positions[at - 1]!;
    positions[at] = position;
  }
  reportTies(positions, from, to, job);
}

function reportTies(positions: Int32Array, from: number, to: number, job: Job): void {
  const { numbers } = job;
  for (let at = from, end = from + 1; at < to; at = end++) {
    while (end < to && numbers[positions[end]!] === numbers[positions[at]!]) end++;
    if (end > at + 1) job.sortTies(positions.subarray(at, end));
  }
}
