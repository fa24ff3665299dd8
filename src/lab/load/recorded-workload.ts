/**
 * A workload for the linearizability checker. It uses few keys, so that callers conflict. It never
 * writes a value twice, so that a read identifies the write that it saw.
 *
 * Each run has its own keys, because a history must begin with keys that have no value. The loop in
 * closed-loop.ts counts rejections and unknown outcomes. A failed condition is a normal response.
 */

import type { Client, Value } from '../../core/client/index.ts';
import { unreachable } from '../../core/base/assert.ts';
import { hexOf } from '../../core/base/bytes.ts';
import type { Random } from '../../core/base/platform/ports/index.ts';
import { increment, isCallFailure, type LoadOperation } from './workload.ts';

export interface RecordedWorkloadOptions {
  /** `mixed` uses put, get, incr, cas and delete. The other modes mix reads with one write type. */
  readonly operation: LoadOperation;
  readonly keyCount: number;
  /**
   * The size of written values. A size of 8 writes numbers. Any other size writes strings, which
   * exceed it if they need more digits to be unique.
   */
  readonly valueSizeBytes: number;
}

export type RecordedLoadClient = Pick<Client, 'send'>;

type Call = 'put' | 'get' | 'incr' | 'cas' | 'del';

/** The calls of each mode, with their cumulative probabilities. */
const MIXES: Readonly<Record<LoadOperation, readonly (readonly [number, Call])[]>> = {
  put: [
    [0.25, 'get'],
    [1, 'put'],
  ],
  get: [
    [0.1, 'put'],
    [1, 'get'],
  ],
  incr: [
    [0.25, 'get'],
    [1, 'incr'],
  ],
  mixed: [
    [0.4, 'get'],
    [0.65, 'put'],
    [0.85, 'incr'],
    [0.97, 'cas'],
    [1, 'del'],
  ],
};

const RUN_NAME_BYTES = 6;
const MAX_READ_ATTEMPTS = 5;

export class RecordedWorkload {
  readonly #options: RecordedWorkloadOptions;
  readonly #random: Random;
  readonly #runName: string;
  /** The last value seen for each key, which the next cas expects. */
  readonly #lastSeen = new Map<string, Value>();
  #valueCount = 0;

  constructor(options: RecordedWorkloadOptions, random: Random) {
    this.#options = options;
    this.#random = random;
    this.#runName = hexOf(random.bytes(RUN_NAME_BYTES));
  }

  async call(client: RecordedLoadClient): Promise<void> {
    const call = this.#drawCall();
    const index = Math.floor(this.#random.fraction() * this.#options.keyCount);
    // Counters have their own keys, because a put would hide a lost or duplicated increment.
    const key =
      call === 'incr' || (call === 'get' && this.#isCounterRead())
        ? this.#counter(index)
        : this.#key(index);
    switch (call) {
      case 'put':
        await this.#put(client, key);
        return;
      case 'get':
        await this.#get(client, key);
        return;
      case 'incr':
        await increment(client, key);
        return;
      case 'cas':
        await this.#compareAndSet(client, key);
        return;
      case 'del':
        await client.send({ kind: 'delete', keys: [key] });
        return;
      default:
        unreachable(call);
    }
  }

  /**
   * Reads every key after the load, with retries, so that the history reveals lost writes. Returns
   * the number of keys that were not read. It gives up at the first key whose attempts all fail,
   * because without a quorum every further key would wait just as long.
   */
  async readAll(client: RecordedLoadClient): Promise<number> {
    let unreadCount = 2 * this.#options.keyCount;
    for (let index = 0; index < this.#options.keyCount; index++) {
      for (const key of [this.#key(index), this.#counter(index)]) {
        if (!(await this.#isRead(client, key))) return unreadCount;
        unreadCount -= 1;
      }
    }
    return unreadCount;
  }

  async #isRead(client: RecordedLoadClient, key: string): Promise<boolean> {
    for (let attempt = 1; attempt <= MAX_READ_ATTEMPTS; attempt++) {
      try {
        await client.send({ kind: 'get', key, consistency: 'linearizable' });
        return true;
      } catch (error) {
        if (!isCallFailure(error)) throw error;
      }
    }
    return false;
  }

  async #put(client: RecordedLoadClient, key: string): Promise<void> {
    const value = this.#newValue();
    await client.send({ kind: 'put', key, value, condition: undefined });
    this.#lastSeen.set(key, value);
  }

  async #get(client: RecordedLoadClient, key: string): Promise<void> {
    const { found } = await client.send({ kind: 'get', key, consistency: 'linearizable' });
    if (found !== undefined) this.#lastSeen.set(key, found.value);
  }

  async #compareAndSet(client: RecordedLoadClient, key: string): Promise<void> {
    const replacement = this.#newValue();
    const expected = this.#lastSeen.get(key) ?? replacement;
    const reply = await client.send({ kind: 'compareAndSet', key, expected, replacement });
    if (reply.kind === 'swapped') this.#lastSeen.set(key, replacement);
  }

  #drawCall(): Call {
    const draw = this.#random.fraction();
    const mix = MIXES[this.#options.operation];
    return mix.find(([share]) => draw < share)?.[1] ?? 'get';
  }

  #isCounterRead(): boolean {
    const { operation } = this.#options;
    if (operation === 'incr') return true;
    return operation === 'mixed' && this.#random.fraction() < 0.3;
  }

  #key(index: number): string {
    return `bench-${this.#runName}-${index}`;
  }

  #counter(index: number): string {
    return `bench-${this.#runName}-count-${index}`;
  }

  #newValue(): Value {
    this.#valueCount += 1;
    if (this.#options.valueSizeBytes === 8) return { kind: 'u64', value: BigInt(this.#valueCount) };
    const text = String(this.#valueCount).padStart(this.#options.valueSizeBytes, '.');
    return { kind: 'text', value: text };
  }
}
