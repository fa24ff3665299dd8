/**
 * What a load consists of: which key, which value, which call.
 *
 * Keys are uniform over `keyCount`. Numbers are counted in a key space of their own, so that an
 * earlier load that stored text under a key does not make every incr fail. Randomness is a port.
 */

import { expectReply, type Client, type Value } from '../client/index.js';
import { unreachable } from '../assert.js';
import type { Random } from '../platform/ports/index.js';

export type LoadOperation = 'put' | 'get' | 'incr' | 'mixed';
type SingleOperation = Exclude<LoadOperation, 'mixed'>;

export interface WorkloadOptions {
  readonly operation: LoadOperation;
  readonly keyCount: number;
  /** 8 stores numbers; any other size stores that many bytes. */
  readonly valueSizeBytes: number;
}

/** What a load needs of a client: a test brings less than the real one. */
export type LoadClient = Pick<Client, 'send'>;

export async function increment(client: LoadClient, key: string): Promise<void> {
  expectReply(await client.send({ kind: 'increment', key, by: 1n }), 'number', key);
}

export class Workload {
  readonly #options: WorkloadOptions;
  readonly #random: Random;

  constructor(options: WorkloadOptions, random: Random) {
    this.#options = options;
    this.#random = random;
  }

  /** True if the keys must exist before measuring: a get of nothing measures nothing. */
  get needsKeys(): boolean {
    return this.#options.operation === 'get' || this.#options.operation === 'mixed';
  }

  async fill(client: LoadClient, index: number): Promise<void> {
    await this.#put(client, index);
  }

  call(client: LoadClient): Promise<unknown> {
    const index = Math.floor(this.#random.fraction() * this.#options.keyCount);
    const operation = this.#operation();
    switch (operation) {
      case 'put':
        return this.#put(client, index);
      case 'get':
        return client.send({ kind: 'get', key: `bench-${index}`, consistency: 'linearizable' });
      case 'incr':
        return increment(client, `bench-count-${index}`);
      default:
        return unreachable(operation);
    }
  }

  /** `mixed` is half puts and half gets. */
  #operation(): SingleOperation {
    if (this.#options.operation !== 'mixed') return this.#options.operation;
    return this.#random.fraction() < 0.5 ? 'put' : 'get';
  }

  #put(client: LoadClient, index: number): Promise<unknown> {
    return client.send({
      kind: 'put',
      key: `bench-${index}`,
      value: this.#value(),
      condition: undefined,
    });
  }

  #value(): Value {
    const { valueSizeBytes } = this.#options;
    if (valueSizeBytes === 8) {
      return { kind: 'u64', value: BigInt(Math.floor(this.#random.fraction() * 2 ** 53)) };
    }
    const value = new Uint8Array(valueSizeBytes);
    value.fill(Math.floor(this.#random.fraction() * 256));
    return { kind: 'bytes', value };
  }
}
