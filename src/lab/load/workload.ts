/**
 * Chooses the key, value and operation of each call of a load.
 *
 * Keys are drawn uniformly from `keyCount`. Counters have their own keys, so that strings or bytes
 * from an earlier load do not make every incr fail. The source of randomness is injected.
 */

import { expectReply, type Client, type Value } from '../../core/client/index.ts';
import { unreachable } from '../../core/base/assert.ts';
import type { Random } from '../../core/base/platform/ports/index.ts';
import { OmnikvError } from '../../core/base/errors.ts';

export type LoadOperation = 'put' | 'get' | 'incr' | 'mixed';
type SingleOperation = Exclude<LoadOperation, 'mixed'>;

export interface WorkloadOptions {
  readonly operation: LoadOperation;
  readonly keyCount: number;
  /** The size of written values. A size of 8 writes numbers, and any other size writes bytes. */
  readonly valueSizeBytes: number;
}

/** The part of the client that a load uses, so that tests can pass a stub. */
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

  /** Whether the keys must be written first, as reading missing keys would distort the result. */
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

/** Local errors, such as running out of files, which abort the run because they would recur. */
const ENDS_THE_RUN: readonly string[] = ['OMNIKV_IO', 'OMNIKV_PROCESS_LIMIT'];

/** Whether a load can continue after this error. A bug or a local error aborts it instead. */
export function isCallFailure(error: unknown): error is OmnikvError {
  return error instanceof OmnikvError && !ENDS_THE_RUN.includes(error.code);
}
