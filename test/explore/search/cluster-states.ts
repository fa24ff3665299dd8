/**
 * The states of the cluster that the search has reached, packed into typed arrays.
 *
 * A state *covers* another if it has the same servers and at least the same messages. Everything
 * that can follow the covered state can also follow the other, so only that one is searched.
 */

import type { Cluster } from './cluster.ts';
import type { ServerStates, StepId } from './server-states.ts';

/** The fields of a state's row. The ids of its servers' states follow them. */
const PARENT = 0;
const STEP = 1;
/** The next state with the same servers, `NONE` or `COVERED`. */
const SIBLING = 2;
const FIRST_MESSAGE = 3;
const MESSAGE_COUNT = 4;
const SERVERS = 5;

export const NONE = -1;
const COVERED = -2;

export class ClusterStates {
  /** States are numbered in the order in which they were added. */
  count = 0;
  readonly #states: ServerStates;
  readonly #width: number;
  #rows = new Int32Array(1 << 12);
  #messages = new Uint16Array(1 << 16);
  #messageCount = 0;
  /** A hash table with linear probing. It holds the newest state of each combination of servers. */
  #slots = new Int32Array(1 << 10).fill(NONE);
  #combinationCount = 0;

  constructor(states: ServerStates, serverCount: number) {
    this.#states = states;
    this.#width = SERVERS + serverCount;
  }

  /** Adds the state unless it is covered. Returns true if no earlier state had the same servers. */
  add(cluster: Cluster, parent: number, step: StepId): boolean {
    const row = this.#writeRow(cluster, parent, step);
    const rows = this.#rows;
    const slot = this.#slotOf(this.count);
    const newest = this.#slots[slot]!;
    let sibling = newest;
    let link = row + SIBLING;
    // No sibling covers another. If one covers the new state, none has been unlinked before it.
    while (sibling !== NONE) {
      const siblingRow = sibling * this.#width;
      const sharedCount = this.#countShared(siblingRow, cluster);
      if (sharedCount === cluster.messageCount) return false;
      const following = rows[siblingRow + SIBLING]!;
      if (sharedCount === rows[siblingRow + MESSAGE_COUNT]) rows[siblingRow + SIBLING] = COVERED;
      else {
        rows[link] = sibling;
        link = siblingRow + SIBLING;
      }
      sibling = following;
    }
    rows[link] = NONE;
    this.#writeMessages(cluster);
    this.#slots[slot] = this.count++;
    if (newest !== NONE) return false;
    if (2 * ++this.#combinationCount > this.#slots.length) this.#growSlots();
    return true;
  }

  isCovered(state: number): boolean {
    return this.#rows[state * this.#width + SIBLING] === COVERED;
  }

  /** Writes the state into `cluster`. */
  read(state: number, cluster: Cluster): void {
    const rows = this.#rows;
    const row = state * this.#width;
    for (let at = 0; at < cluster.servers.length; at++) {
      cluster.servers[at] = this.#states.all[rows[row + SERVERS + at]!]!;
    }
    const first = rows[row + FIRST_MESSAGE]!;
    cluster.messageCount = rows[row + MESSAGE_COUNT]!;
    for (let at = 0; at < cluster.messageCount; at++) {
      cluster.messages[at] = this.#messages[first + at]!;
    }
  }

  /** The steps from the first state to this one. */
  pathTo(state: number): StepId[] {
    const parent = state === NONE ? NONE : this.#rows[state * this.#width + PARENT]!;
    if (parent === NONE) return [];
    return [...this.pathTo(parent), this.#rows[state * this.#width + STEP]!];
  }

  /** Fills in the row after the last one, which counts only once `count` includes it. */
  #writeRow({ servers, messageCount }: Cluster, parent: number, step: StepId): number {
    const row = this.count * this.#width;
    if (row + this.#width > this.#rows.length) {
      const rows = new Int32Array(2 * this.#rows.length);
      rows.set(this.#rows);
      this.#rows = rows;
    }
    const rows = this.#rows;
    rows[row + PARENT] = parent;
    rows[row + STEP] = step;
    rows[row + FIRST_MESSAGE] = this.#messageCount;
    rows[row + MESSAGE_COUNT] = messageCount;
    for (let at = 0; at < servers.length; at++) rows[row + SERVERS + at] = servers[at]!.id;
    return row;
  }

  #writeMessages({ messages, messageCount }: Cluster): void {
    if (this.#messageCount + messageCount > this.#messages.length) {
      if (this.#messages.length >= 2 ** 31) throw new Error('the states have too many messages');
      const grown = new Uint16Array(2 * this.#messages.length);
      grown.set(this.#messages);
      this.#messages = grown;
    }
    for (let at = 0; at < messageCount; at++) this.#messages[this.#messageCount++] = messages[at]!;
  }

  #countShared(row: number, cluster: Cluster): number {
    const messages = this.#messages;
    const first = this.#rows[row + FIRST_MESSAGE]!;
    const end = first + this.#rows[row + MESSAGE_COUNT]!;
    let count = 0;
    for (let at = first; at < end; at++) if (cluster.has(messages[at]!)) count++;
    return count;
  }

  /** The slot that holds a state with the same servers as this one, or else a free slot for it. */
  #slotOf(state: number): number {
    const rows = this.#rows;
    const width = this.#width;
    const row = state * width;
    let hash = 0;
    for (let at = SERVERS; at < width; at++) {
      hash = Math.imul(hash ^ rows[row + at]!, 0x9e3779b1);
      hash ^= hash >>> 15;
    }
    const mask = this.#slots.length - 1;
    for (let slot = hash & mask; ; slot = (slot + 1) & mask) {
      const other = this.#slots[slot]!;
      if (other === NONE) return slot;
      let at = SERVERS;
      while (at < width && rows[row + at] === rows[other * width + at]) at++;
      if (at === width) return slot;
    }
  }

  #growSlots(): void {
    const old = this.#slots;
    this.#slots = new Int32Array(2 * old.length).fill(NONE);
    for (const state of old) if (state !== NONE) this.#slots[this.#slotOf(state)] = state;
  }
}
