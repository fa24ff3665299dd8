/** Asks the leader for its applied index, with one request for any number of watches. */

import type { OmnikvError } from '../../base/errors.ts';
import type { Sender } from '../client.ts';
import { Cancellation } from '../dispatch/cancellation.ts';
import type { ClientPorts } from '../dispatch/connector.ts';
import type { Settle } from '../exchanges/exchange.ts';
import { persistent } from './persistent.ts';

/** A read of no keys returns the leader's applied index, after a quorum has confirmed its ballot. */
export const READ_INDEX = {
  kind: 'getMany',
  keys: [],
  consistency: 'linearizable',
  omitsValues: true,
} as const;

const FIND_LEADER_PERIOD_MS = 5_000;
const FIND_LEADER_DEADLINE_MS = 1_000;
const IGNORE: Settle<unknown> = { resolve: () => undefined, reject: () => undefined };

interface Batch {
  readonly readers: Set<Settle<number>>;
  readonly followers: Set<() => void>;
  readonly cancellation: Cancellation;
}

export class ReadIndex {
  readonly #sender: Sender;
  readonly #ports: ClientPorts;
  #sent: Batch | undefined;
  /**
   * Callers of `read` that arrived after the request of `#sent` was sent. They need a new request,
   * or could get a stale index.
   */
  #queued: Batch | undefined;
  #sentAtMs = -Infinity;

  constructor(sender: Sender, ports: ClientPorts) {
    this.#sender = sender;
    this.#ports = ports;
  }

  get isReading(): boolean {
    return this.#sent !== undefined;
  }

  /** Reads an index that is above that of every write acknowledged before this call. */
  read(reader: Settle<number>): void {
    this.#queued ??= {
      readers: new Set(),
      followers: new Set(),
      cancellation: new Cancellation(),
    };
    this.#queued.readers.add(reader);
    this.#sendQueued();
  }

  cancel(reader: Settle<number>): void {
    this.#queued?.readers.delete(reader);
    const sent = this.#sent;
    if (sent?.readers.delete(reader) === true && sent.readers.size === 0) sent.cancellation.abort();
  }

  /** Runs the task when all current readers have their index. The returned function cancels it. */
  readonly afterReads = (task: () => void): (() => void) => {
    const last = this.#queued ?? this.#sent;
    if (last === undefined) task();
    else last.followers.add(task);
    return () => last?.followers.delete(task);
  };

  /**
   * Any node can serve a watch, so a handle that only watches would never learn of a new leader,
   * which sees changes first. An occasional read makes the dispatcher follow the redirect.
   */
  findLeader(): void {
    const nowMs = this.#ports.clock.nowMs();
    if (nowMs - this.#sentAtMs < FIND_LEADER_PERIOD_MS) return;
    this.#sentAtMs = nowMs;
    this.#sender.send(READ_INDEX, { deadlineMs: FIND_LEADER_DEADLINE_MS }, IGNORE);
  }

  #sendQueued(): void {
    const batch = this.#queued;
    if (batch === undefined || this.#sent !== undefined) return;
    this.#queued = undefined;
    this.#sent = batch;
    if (batch.readers.size === 0) {
      this.#finish(batch, () => undefined);
      return;
    }
    this.#sentAtMs = this.#ports.clock.nowMs();
    this.#sender.send(READ_INDEX, persistent(batch.cancellation), {
      resolve: ({ appliedIdx }) => this.#finish(batch, (reader) => reader.resolve(appliedIdx)),
      reject: (error: OmnikvError) => this.#finish(batch, (reader) => reader.reject(error)),
    });
  }

  #finish(batch: Batch, tell: (reader: Settle<number>) => void): void {
    this.#sent = undefined;
    for (const task of batch.followers) task();
    this.#sendQueued();
    for (const reader of batch.readers) tell(reader);
  }
}
