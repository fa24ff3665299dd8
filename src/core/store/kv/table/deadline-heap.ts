/**
 * A binary min-heap of small integers, such as the slot numbers of keys, ordered by (deadline,
 * item).
 *
 * The heap knows where each item is, so a renewal moves the item and leaves no stale copy. Its
 * content is therefore a function of the state: a node that loaded a snapshot expires the same keys
 * in the same order as one that replayed the log (V5).
 */

const FIRST_CAPACITY = 64;

export class DeadlineHeap {
  #deadlines = new Float64Array(FIRST_CAPACITY);
  #items = new Int32Array(FIRST_CAPACITY);
  /** For each item, its position in the heap plus 1; 0 if it is not in the heap. */
  #positions = new Int32Array(FIRST_CAPACITY);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Undefined if the heap is empty. */
  get firstDeadline(): number | undefined {
    return this.#size === 0 ? undefined : this.#deadlines[0];
  }

  /** The heap must not be empty. */
  get firstItem(): number {
    return this.#items[0]!;
  }

  /** `position` must be below `size`. */
  itemAt(position: number): number {
    return this.#items[position]!;
  }

  /** Adds the item, or moves it to its new deadline. */
  set(item: number, deadline: number): void {
    if (item >= this.#positions.length) {
      this.#positions = grown(this.#positions, new Int32Array(2 * item));
    }
    let at = this.#positions[item]! - 1;
    if (at < 0) {
      at = this.#size++;
      if (at === this.#items.length) {
        this.#items = grown(this.#items, new Int32Array(2 * at));
        this.#deadlines = grown(this.#deadlines, new Float64Array(2 * at));
      }
    }
    this.#settle(at, item, deadline);
  }

  /** Does nothing if the item is not in the heap. */
  delete(item: number): void {
    const at = item < this.#positions.length ? this.#positions[item]! - 1 : -1;
    if (at < 0) return;
    this.#positions[item] = 0;
    const last = --this.#size;
    if (at < last) this.#settle(at, this.#items[last]!, this.#deadlines[last]!);
  }

  /** Moves the hole at `from` up or down until the item belongs there. */
  #settle(from: number, item: number, deadline: number): void {
    let at = from;
    while (at > 0 && !this.#isBefore((at - 1) >> 1, item, deadline)) {
      at = this.#moveInto(at, (at - 1) >> 1);
    }
    for (let child = 2 * at + 1; child < this.#size; child = 2 * at + 1) {
      const hasRight = child + 1 < this.#size;
      if (hasRight && this.#isBefore(child + 1, this.#items[child]!, this.#deadlines[child]!)) {
        child += 1;
      }
      if (!this.#isBefore(child, item, deadline)) break;
      at = this.#moveInto(at, child);
    }
    this.#place(at, item, deadline);
  }

  #isBefore(at: number, item: number, deadline: number): boolean {
    const own = this.#deadlines[at]!;
    return own < deadline || (own === deadline && this.#items[at]! < item);
  }

  /** Returns the position that has become free. */
  #moveInto(hole: number, from: number): number {
    this.#place(hole, this.#items[from]!, this.#deadlines[from]!);
    return from;
  }

  #place(at: number, item: number, deadline: number): void {
    this.#items[at] = item;
    this.#deadlines[at] = deadline;
    this.#positions[item] = at + 1;
  }
}

function grown<T extends Int32Array | Float64Array>(old: T, larger: T): T {
  larger.set(old);
  return larger;
}
