/**
 * A queue whose operations take amortised constant time for each item.
 *
 * Use it wherever a caller's loop can fill a queue. `shift` and `splice` move all remaining items of
 * a large array, so emptying one with them takes quadratic time.
 */
export class Fifo<T> {
  #items: T[] = [];
  /** The items before this position have been removed. They are dropped once they are half of all. */
  #head = 0;

  get length(): number {
    return this.#items.length - this.#head;
  }

  /** Returns the item that has `position` older ones, or undefined if there is none. */
  at(position: number): T | undefined {
    return position < this.length ? this.#items[this.#head + position] : undefined;
  }

  get last(): T | undefined {
    return this.#items.at(-1);
  }

  push(item: T): void {
    this.#items.push(item);
  }

  pushAll(items: readonly T[]): void {
    // A queue is usually empty, and a copy is cheaper than growing it.
    if (this.#items.length === 0) this.#items = items.slice();
    else for (const item of items) this.#items.push(item);
  }

  /** Adds an item in front of the others. Unlike the other operations, this may move all items. */
  unshift(item: T): void {
    if (this.#head === 0) this.#items.unshift(item);
    else this.#items[--this.#head] = item;
  }

  /** Removes and returns the oldest item, or undefined if there is none. */
  shift(): T | undefined {
    const item = this.at(0);
    this.#drop(1);
    return item;
  }

  /** Removes and returns the oldest `count` items, by default all. */
  take(count = this.length): T[] {
    const isWhole = this.#head === 0 && count >= this.#items.length;
    const taken = isWhole ? this.#items : this.#items.slice(this.#head, this.#head + count);
    this.#drop(count);
    return taken;
  }

  #drop(count: number): void {
    this.#head += count;
    if (2 * this.#head < this.#items.length) return;
    this.#items = this.#head >= this.#items.length ? [] : this.#items.slice(this.#head);
    this.#head = 0;
  }
}
