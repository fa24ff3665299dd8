/**
 * Groups numbers into "islands" within which increments of unknown outcome might lead from one
 * number to another.
 *
 * Numbers on different islands are further apart than the sum of all those increments. A key
 * without a value counts as 0, as it does for an increment.
 */

export type Island = number;

export class NumberIslands {
  /** In ascending order. An island extends `#reach` beyond its first and its last number. */
  readonly #firsts: bigint[] = [];
  readonly #lasts: bigint[] = [];
  readonly #reach: bigint;

  /** `increments` holds the amount of each increment with an unknown outcome. */
  constructor(numbers: Iterable<bigint>, increments: Iterable<bigint>) {
    let reach = 0n;
    for (const by of increments) reach += by < 0n ? -by : by;
    this.#reach = reach;
    const sorted = [...new Set(numbers)].sort((a, b) => (a < b ? -1 : 1));
    for (const number of sorted) {
      const last = this.#lasts.at(-1);
      if (last !== undefined && number - last <= 2n * reach) {
        this.#lasts[this.#lasts.length - 1] = number;
      } else {
        this.#firsts.push(number);
        this.#lasts.push(number);
      }
    }
  }

  /** Returns the island of a number, or undefined if no number in the history is within reach. */
  of(number: bigint): Island | undefined {
    let low = 0;
    let high = this.#firsts.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#firsts[middle]! - this.#reach <= number) low = middle + 1;
      else high = middle;
    }
    const island = low - 1;
    const last = this.#lasts[island];
    return last !== undefined && number <= last + this.#reach ? island : undefined;
  }
}
