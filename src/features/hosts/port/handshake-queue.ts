/**
 * Holds the TCP connections that are not authenticated yet, and paces their TLS handshakes (N16).
 *
 * A handshake takes milliseconds of CPU time on the event loop, so hundreds at once would delay the
 * heartbeats and cause an election. One starts per turn of the event loop, and only a few are active
 * at once. A connection joins the queue only when it has sent the start of a handshake, and one that
 * waits for the network frees its slot, so slow or silent connections delay no others.
 *
 * Connections from an address at which a node has authenticated before go first.
 */

import type { Socket } from 'node:net';

import { NETWORK_HANDSHAKE_TIMEOUT_MS } from '../../../core/base/limits.ts';
import type { Scheduler, Timer } from '../../../core/base/platform/ports/index.ts';

const MAX_ACTIVE_HANDSHAKES = 4;
/** A handshake that takes longer is waiting for the network, and no longer counts as active. */
const ACTIVE_MS = 25;
/** One TLS record, which is more than any ClientHello needs. */
const MAX_QUEUED_BYTES = 17 * 1024;
const TLS_HANDSHAKE_RECORD = 0x16;
const MAX_NODE_ADDRESSES = 64;

export interface HandshakeQueueOptions {
  /** The most connections to hold. */
  readonly limit: number;
  readonly scheduler: Scheduler;
  /**
   * For a port whose callers have no certificates, and so cannot be told apart. A new connection
   * then always evicts an older one, and handshakes that stall hold no others back.
   */
  readonly isPublic?: boolean;
  /** The time for a handshake. Default: `NETWORK_HANDSHAKE_TIMEOUT_MS`. */
  readonly timeoutMs?: number;
  /** Sent to a caller that does not speak TLS. */
  readonly notTlsReply?: string;
  /** Starts the handshake. The bytes that were read have been put back into the socket. */
  start(raw: Socket): void;
  /** Reports a connection that the queue closed. `detail` never contains the caller's bytes. */
  onDropped(address: string, cause: 'full' | 'timeout' | 'notTls', detail: string): void;
}

interface Entry {
  readonly raw: Socket;
  readonly key: string;
  readonly address: string;
  readonly isFromNode: boolean;
  readonly chunks: Buffer[];
  timeout: Timer;
}

export class HandshakeQueue {
  readonly #options: HandshakeQueueOptions;
  /** All connections, oldest first, by `keyOf`. */
  readonly #entries = new Map<string, Entry>();
  readonly #silent = new Set<Entry>();
  readonly #queued = new Set<Entry>();
  readonly #active = new Map<Entry, Timer>();
  readonly #nodeAddresses = new Set<string>();
  #isScheduled = false;

  constructor(options: HandshakeQueueOptions) {
    this.#options = options;
  }

  add(raw: Socket): void {
    // Without a listener, an error on this socket would be an uncaught exception.
    raw.on('error', () => undefined);
    const { remoteAddress: address } = raw;
    // A connection that has already been reset has no address.
    if (address === undefined) {
      raw.destroy();
      return;
    }
    const isFromNode = this.#nodeAddresses.has(address);
    if (!this.#freeCapacity(isFromNode)) {
      this.#options.onDropped(address, 'full', 'too many handshakes are waiting');
      raw.destroy();
      return;
    }
    const key = keyOf(raw);
    const stale = this.#entries.get(key);
    if (stale !== undefined) this.#destroy(stale);
    const timeout = this.#timeoutOf(key, this.#options.timeoutMs ?? NETWORK_HANDSHAKE_TIMEOUT_MS);
    const entry: Entry = { raw, key, address, isFromNode, chunks: [], timeout };
    this.#entries.set(key, entry);
    this.#silent.add(entry);
    raw.on('data', (chunk: Buffer) => this.#received(entry, chunk));
    raw.once('close', () => this.#forget(entry));
  }

  /** Stops holding a connection that has authenticated. `socket` may be its TLS socket. */
  release(socket: Socket, { isNode }: { readonly isNode: boolean }): void {
    const entry = this.#entries.get(keyOf(socket));
    if (entry === undefined) return;
    this.#forget(entry);
    if (!isNode) return;
    const addresses = this.#nodeAddresses;
    addresses.delete(entry.address);
    addresses.add(entry.address);
    if (addresses.size > MAX_NODE_ADDRESSES) addresses.delete([...addresses][0]!);
  }

  /** Keeps holding a connection whose handshake is complete, and closes it after `timeoutMs`. */
  holdFor(socket: Socket, timeoutMs: number): void {
    const entry = this.#entries.get(keyOf(socket));
    if (entry === undefined) return;
    entry.timeout.cancel();
    entry.timeout = this.#timeoutOf(entry.key, timeoutMs);
    this.#deactivate(entry);
  }

  /** Closes all connections that are still held. */
  close(): void {
    for (const entry of this.#entries.values()) this.#destroy(entry);
  }

  /**
   * If the queue is full, evicts the oldest silent connection. A node's connection is evicted only
   * for another node's, and may evict any connection that is not a node's. Returns false if the
   * queue is full and nothing may be evicted.
   */
  #freeCapacity(isFromNode: boolean): boolean {
    if (this.#entries.size < this.#options.limit) return true;
    const silent = [...this.#silent];
    let victim = silent.find((entry) => !entry.isFromNode);
    if (this.#options.isPublic === true) victim ??= this.#entries.values().next().value;
    if (isFromNode) {
      victim ??= [...this.#entries.values()].find((entry) => !entry.isFromNode) ?? silent[0];
    }
    if (victim === undefined) return false;
    this.#options.onDropped(victim.address, 'full', 'too many handshakes are waiting');
    this.#destroy(victim);
    return true;
  }

  #received(entry: Entry, chunk: Buffer): void {
    entry.chunks.push(chunk);
    if (entry.chunks[0]![0] !== TLS_HANDSHAKE_RECORD || entry.raw.bytesRead > MAX_QUEUED_BYTES) {
      this.#options.onDropped(entry.address, 'notTls', 'it does not speak TLS');
      if (this.#options.notTlsReply !== undefined) entry.raw.write(this.#options.notTlsReply);
      this.#destroy(entry);
    } else if (this.#silent.delete(entry)) {
      this.#queued.add(entry);
      this.#schedule();
    }
  }

  #schedule(): void {
    const isFull = this.#options.isPublic !== true && this.#active.size >= MAX_ACTIVE_HANDSHAKES;
    const isBusy = this.#isScheduled || isFull;
    if (isBusy || this.#queued.size === 0) return;
    this.#isScheduled = true;
    this.#options.scheduler.defer(() => {
      this.#isScheduled = false;
      const queued = [...this.#queued];
      const next = queued.find((entry) => entry.isFromNode) ?? queued[0];
      if (next !== undefined) this.#start(next);
      this.#schedule();
    });
  }

  #start(entry: Entry): void {
    const { raw, chunks } = entry;
    this.#queued.delete(entry);
    // The other end has given up, and the socket is closing.
    if (raw.destroyed || raw.readableEnded) return;
    const timer = this.#options.scheduler.after(ACTIVE_MS, () => this.#deactivate(entry));
    this.#active.set(entry, timer);
    raw.pause();
    raw.removeAllListeners('data');
    raw.unshift(Buffer.concat(chunks.splice(0)));
    this.#options.start(raw);
  }

  #deactivate(entry: Entry): void {
    this.#active.get(entry)?.cancel();
    this.#active.delete(entry);
    this.#schedule();
  }

  #timeoutOf(key: string, timeoutMs: number): Timer {
    return this.#options.scheduler.after(timeoutMs, () => {
      const entry = this.#entries.get(key)!;
      this.#options.onDropped(entry.address, 'timeout', `it did not finish within ${timeoutMs} ms`);
      this.#destroy(entry);
    });
  }

  #destroy(entry: Entry): void {
    this.#forget(entry);
    entry.raw.destroy();
  }

  #forget(entry: Entry): void {
    if (this.#entries.get(entry.key) !== entry) return;
    entry.timeout.cancel();
    this.#entries.delete(entry.key);
    this.#silent.delete(entry);
    this.#queued.delete(entry);
    this.#deactivate(entry);
  }
}

/** Identifies a connection. Node offers no other way from a TLS socket to the socket that it wraps. */
function keyOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}
