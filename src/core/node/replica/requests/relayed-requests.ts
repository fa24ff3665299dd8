/**
 * The relayed requests that have no response yet, by the id under which they were sent. The table
 * is bounded in count and in bytes (R1).
 */

import { MAX_RELAYED_REQUESTS, MAX_WAITING_REQUEST_BYTES } from '../../../base/limits.ts';
import type { ReplicaRequest } from '../../../store/wire/client-request-codec.ts';
import { keyBytesOf, type Waiter } from './request.ts';

/** A request that this node is relaying. */
export interface Relayed extends Waiter {
  readonly id: number;
  readonly request: ReplicaRequest;
  /** True for this node's own clients. Requests from other nodes are retried by those nodes. */
  readonly isOwn: boolean;
  via: number;
  sentAtMs: number;
  /** When a slow frame last made progress on the link to `via`. */
  movedAtMs: number;
  /** How long to wait for the next answer; doubled after each timeout. */
  timeoutMs: number;
  /** The nodes that may still answer. */
  readonly asked: Set<number>;
}

export class RelayedRequests {
  readonly #byId = new Map<number, Relayed>();
  #bytes = 0;
  #nextId: number;

  /**
   * Ids start at `firstId`, so that a response meant for an earlier run of this node matches no
   * request of this run.
   */
  constructor(firstId: number) {
    this.#nextId = firstId;
  }

  get count(): number {
    return this.#byId.size;
  }

  /** Undefined if there are too many requests, or too many bytes. */
  add(fields: Omit<Relayed, 'id' | 'asked'>): Relayed | undefined {
    const sizeBytes = sizeOf(fields.request);
    const isFull = this.#byId.size >= MAX_RELAYED_REQUESTS;
    if (isFull || this.#bytes + sizeBytes > MAX_WAITING_REQUEST_BYTES) return undefined;
    const relayed = { ...fields, id: this.#nextId++, asked: new Set<number>() };
    this.#byId.set(relayed.id, relayed);
    this.#bytes += sizeBytes;
    return relayed;
  }

  find(id: number): Relayed | undefined {
    return this.#byId.get(id);
  }

  remove(relayed: Relayed): void {
    if (this.#byId.delete(relayed.id)) this.#bytes -= sizeOf(relayed.request);
  }

  /** Returns a copy, so the caller may remove requests while iterating. */
  all(): readonly Relayed[] {
    return [...this.#byId.values()];
  }
}

/** A write that was submitted within this process is not encoded, and counts as zero bytes. */
function sizeOf({ commandBytes, body }: ReplicaRequest): number {
  return commandBytes?.length ?? keyBytesOf(body);
}
