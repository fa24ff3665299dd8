/** The writers of the power cuts, and the values that each key may have after a cut. */

import { connect } from '../../dist/esm/client.js';

const DEADLINE_MS = 120_000;
/**
 * A writer of small values never repeats a key, so that no later write hides a lost one. Large values
 * fill the log until it is compacted, and replace each other to keep the state small.
 */
const WRITERS = [
  ...[...'abcdefgh'].map((letter) => ({ name: `small-${letter}`, bytes: 16, keyCount: Infinity })),
  ...[...'ab'].map((letter) => ({ name: `large-${letter}`, bytes: 250_000, keyCount: 4 })),
];

export class Load {
  /** The writes that were acknowledged before a cut. */
  acknowledgedCount = 0;
  #directory;
  #nextNumber = 0;
  /** The last value of each key that was acknowledged or read before a cut. */
  #promised = new Map();
  /** The writes of each key since that value, which a cut may keep or drop. */
  #unsettled = new Map();
  #kv;
  #writers = [];
  #isCounting = false;
  #failure;

  constructor(directory) {
    this.#directory = directory;
  }

  /** Connects, and returns the keys that have a value which they must not have. */
  async connectAndCheck() {
    this.#kv = await connect({ dir: this.#directory, deadlineMs: DEADLINE_MS });
    const found = new Map();
    for await (const { key, value } of this.#kv.scan()) found.set(key, value);
    const isRight = (key) =>
      found.get(key) === this.#promised.get(key) ||
      this.#unsettled.get(key)?.includes(found.get(key));
    const keys = new Set([...this.#promised.keys(), ...found.keys()]);
    const wrong = [...keys].filter((key) => !isRight(key));
    // A write that was not found may still be in the log of a node that is down, so it stays unsettled.
    this.#promised = found;
    return wrong;
  }

  start() {
    this.#isCounting = true;
    this.#writers = WRITERS.map((writer) =>
      this.#write(writer).catch((error) => {
        if (this.#isCounting) this.#failure = error;
      }),
    );
  }

  /** Throws if a write has failed while the power was on. */
  checkWriters() {
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Later replies promise nothing, because they may follow the cut. */
  stopCounting() {
    this.#isCounting = false;
  }

  async disconnect() {
    await this.#kv.close();
    await Promise.all(this.#writers);
  }

  async #write({ name, bytes, keyCount }) {
    while (this.#isCounting) {
      const number = this.#nextNumber++;
      const key = `${name}/${number % keyCount}`;
      const value = `${number} `.padEnd(bytes, name);
      this.#unsettled.set(key, [...(this.#unsettled.get(key) ?? []), value]);
      await this.#kv.put(key, value);
      if (!this.#isCounting) return;
      this.#promised.set(key, value);
      this.#unsettled.delete(key);
      this.acknowledgedCount += 1;
    }
  }
}
