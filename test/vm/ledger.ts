/** A load of writes, and the host's record of those that were acknowledged. */

import type { Redis } from 'ioredis';

const WRITERS = 8;
const KEYS_PER_READ = 1000;

const valueOf = (id: number): string => `value ${id}`;
const ballastOf = (id: number, bytes: number): string => `${id} `.padEnd(bytes, `ballast ${id}`);

export class Ledger {
  /** Each write has a key of its own, so that a later write cannot hide its loss. */
  readonly #acknowledged: number[] = [];
  /** The last acknowledged write of each ballast key. */
  readonly #ballast = new Map<string, number>();
  readonly #ballastBytes: number;
  static #nextId = 0;

  /** Half of the writers also overwrite a value of `ballastBytes`, so that the log grows fast. */
  constructor(ballastBytes: number) {
    this.#ballastBytes = ballastBytes;
  }

  get size(): number {
    return this.#acknowledged.length;
  }

  /** Calls `interrupt` after `count` acknowledgements, and writes until it has finished. Closes `redis`. */
  async writeUntil<T>(redis: Redis, count: number, interrupt: () => Promise<T>): Promise<T> {
    const target = this.size + count;
    let interruption: Promise<T> | undefined;
    const write = async (writer: number): Promise<void> => {
      const ballastKey = `ballast:${this.#ballastBytes}:${writer}`;
      while (redis.status === 'ready') {
        try {
          await this.#write(redis, writer % 2 === 0 ? ballastKey : undefined);
        } catch (error) {
          if (interruption !== undefined) return;
          // A slow guest can miss the gateway's deadline. Such a write was promised nothing.
          console.log(`A write failed: ${String(error)}`);
        }
        if (this.size < target || interruption !== undefined) continue;
        interruption = interrupt().finally(() => redis.disconnect());
        // The failure is reported below, once the writers have stopped.
        interruption.catch(() => undefined);
      }
    };
    await Promise.all(Array.from({ length: WRITERS }, (_, writer) => write(writer)));
    if (interruption === undefined) throw new Error('the gateway closed the connection');
    return await interruption;
  }

  /** Returns the keys of the acknowledged writes that the store lacks, oldest first. */
  async findLost(redis: Redis): Promise<string[]> {
    const lost = [];
    for (let start = 0; start < this.size; start += KEYS_PER_READ) {
      const ids = this.#acknowledged.slice(start, start + KEYS_PER_READ);
      const values = await redis.mget(ids.map((id) => `write:${id}`));
      lost.push(...ids.filter((id, i) => values[i] !== valueOf(id)).map((id) => `write:${id}`));
    }
    for (const [key, acknowledgedId] of this.#ballast) {
      // A later write may have taken effect without an acknowledgement.
      const value = (await redis.get(key)) ?? '';
      const id = Number.parseInt(value, 10);
      if (!(id >= acknowledgedId && value === ballastOf(id, this.#ballastBytes))) lost.push(key);
    }
    return lost;
  }

  async #write(redis: Redis, ballastKey: string | undefined): Promise<void> {
    const id = Ledger.#nextId++;
    const values = { [`write:${id}`]: valueOf(id) };
    if (ballastKey !== undefined) values[ballastKey] = ballastOf(id, this.#ballastBytes);
    await redis.mset(values);
    this.#acknowledged.push(id);
    if (ballastKey !== undefined) this.#ballast.set(ballastKey, id);
  }
}
