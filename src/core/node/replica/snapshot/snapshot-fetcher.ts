/**
 * Fetches a snapshot chunk by chunk from all nodes that have it, and writes it to the local disk.
 *
 * A fetch starts with an offer: a message in which a peer describes its snapshot. The digest in the
 * offer identifies the snapshot, so any node with the same digest can supply chunks. The leader is
 * asked only if every other connected node lacks it or does not respond. The exception is the first
 * chunk, which is requested from the node that made the offer, because a request makes that node
 * keep the snapshot (X9). A running transfer is normally finished even if a newer snapshot appears,
 * as starting over each time might never end. A restart discards a partial transfer (D27).
 */

import { OmnikvError } from '../../../base/errors.ts';
import {
  CHUNK_TIMEOUT_MS,
  MAX_CHUNK_TIMEOUT_MS,
  MAX_CHUNKS_UNDER_WAY,
  SNAPSHOT_CHUNK_BYTES,
} from '../../../base/limits.ts';
import type { Configuration } from '../../../base/membership.ts';
import type { SnapshotOffer } from '../../../log/omnipaxos/model/messages.ts';
import type {
  SnapshotStore,
  SnapshotWriter,
} from '../../../log/storage/snapshot/snapshot-store.ts';
import type { ChunkMessage, ChunkRequest } from '../../../store/wire/relay-codec.ts';
import { decodeChunk, nextDigest, readChunkHeader } from '../../../store/wire/snapshot-codec.ts';
import { ChunkRun } from './chunk-run.ts';
import { FetchWindows } from './fetch-windows.ts';
import { isIntactChunk } from './stored-snapshot.ts';

export interface SnapshotFetcherOptions {
  readonly store: SnapshotStore;
  readonly offer: SnapshotOffer;
  readonly offeredBy: number;
  /** False if this fetch superseded another one. */
  readonly isFirst: boolean;
  readonly connected: ReadonlySet<number>;
  /** Returns false for a peer that has not responded to anything lately, not even a heartbeat. */
  readonly isResponsive: (pid: number) => boolean;
  /** See `Transfers.isOccupied`. */
  readonly isOccupied: (pid: number) => boolean;
  /** See `Transfers.receivedBytes`. */
  readonly receivedBytes: () => number;
  /** Returns the pid of the presumed leader. */
  readonly leader: () => number;
  readonly send: (to: number, message: ChunkRequest) => void;
  /**
   * Called when the snapshot is on disk and has the offered digest. `givenBy` is the node that sent
   * the last chunk, and so still has the log after the snapshot (X9). `configuration` is the
   * membership in the snapshot, or undefined if it never changed.
   */
  readonly onDone: (givenBy: number, configuration: Configuration | undefined) => void;
  /**
   * Called if no connected peer has an intact copy, if the fetched file has another digest, or with
   * an error. A new offer is needed.
   */
  readonly onGone: (error?: Error) => void;
}

interface Asked {
  readonly to: number;
  readonly atMs: number;
  readonly timeoutMs: number;
}

export class SnapshotFetcher {
  readonly #options: SnapshotFetcherOptions;
  readonly #writer: SnapshotWriter;
  readonly #windows = new FetchWindows();
  readonly #run = new ChunkRun();
  /** The outstanding requests, by chunk number. */
  readonly #asked = new Map<number, Asked>();
  /** The chunks that have arrived and wait to be written in order. */
  readonly #early = new Map<number, Uint8Array>();
  readonly #without = new Set<number>();
  /** The peers that seem dead or have sent no chunk since a timeout, the latest timeout last. */
  readonly #silent = new Set<number>();
  /** The increased timeouts of slow peers. On a slow link, a retry would only add more delay. */
  readonly #timeoutsMs = new Map<number, number>();
  /** When each peer's last chunk arrived, and how long after the one before it. */
  readonly #arrivals = new Map<number, { readonly atMs: number; readonly gapMs: number }>();
  /** When the peers together last completed the size of an ordinary chunk, and their bytes until then. */
  #flow = { atMs: -Infinity, receivedBytes: 0 };
  /** The number of chunks that are written or being written. */
  #takenCount = 0;
  #position = 0;
  #digest = 0;
  #givenBy: number;
  #isWriting = false;
  #configuration: Configuration | undefined;
  #isEnded = false;

  constructor(options: SnapshotFetcherOptions) {
    this.#options = options;
    this.#givenBy = options.offeredBy;
    this.#writer = options.store.create(options.offer.snapshot.snapshotIdx);
  }

  get snapshotIdx(): number {
    return this.#options.offer.snapshot.snapshotIdx;
  }

  /** The fetched share, from 0 to 1, of the log that was decided when the offer was made. */
  get learned(): number {
    return (this.#progress() * this.snapshotIdx) / this.#options.offer.decidedIdx;
  }

  /** The current size of the partial file. */
  get sizeBytes(): number {
    return this.#position;
  }

  #progress(): number {
    return this.#position / this.#options.offer.snapshot.sizeBytes;
  }

  /**
   * Whether this fetch should be abandoned for the newly offered snapshot.
   *
   * The first fetch is superseded in its first half if the new snapshot saves most of the log that
   * would follow. Otherwise a fetch is superseded only if no peer that may have its snapshot
   * responds. The same snapshot never restarts it, as that might never end on a slow link.
   */
  isSupersededBy(newOffer: SnapshotOffer): boolean {
    const { connected, offer, isFirst } = this.#options;
    if (newOffer.snapshot.digest === offer.snapshot.digest) return false;
    const endIdx = Math.max(offer.decidedIdx, newOffer.decidedIdx);
    const logBehind = endIdx - newOffer.snapshot.snapshotIdx;
    const sparesMost = 2 * logBehind < offer.decidedIdx - offer.snapshot.snapshotIdx;
    if (isFirst && this.#progress() < 0.5 && sparesMost) return true;
    return [...connected].every((pid) => this.#without.has(pid) || this.#silent.has(pid));
  }

  /** Notes an offer. A peer that lacked this snapshot may have written it since. */
  offered(from: number, { snapshot }: SnapshotOffer): void {
    if (snapshot.digest === this.#options.offer.snapshot.digest) this.#without.delete(from);
  }

  /** The requests on a closed connection are lost, even if the peer reconnects before a tick. */
  linkDown(pid: number): void {
    for (const [number, { to }] of this.#asked) if (to === pid) this.#asked.delete(number);
  }

  /** Retries timed-out requests and requests the next chunks. Called per tick and per chunk. */
  poll(nowMs: number): void {
    if (this.#isEnded) return;
    const isFlowing = this.#isFlowing(nowMs);
    for (const [number, { to, atMs, timeoutMs }] of this.#asked) {
      if (this.#options.isOccupied(to) && (isFlowing || !this.#canAskOtherThan(to))) continue;
      // A chunk waits behind the earlier ones, so only the time since the last of them counts (R14).
      const waitedMs = nowMs - Math.max(atMs, this.#arrivals.get(to)?.atMs ?? atMs);
      if (waitedMs > CHUNK_TIMEOUT_MS && this.#seemsDead(to, nowMs)) this.#silent.add(to);
      // An increased timeout ends early if the peer is unresponsive and another one can be asked.
      const isOverdue =
        waitedMs > timeoutMs || (waitedMs > CHUNK_TIMEOUT_MS && !this.#candidates().includes(to));
      if (!isOverdue && this.#options.connected.has(to)) continue;
      this.#asked.delete(number);
      this.#silent.delete(to);
      this.#silent.add(to);
      this.#timeoutsMs.set(to, Math.min(2 * timeoutMs, MAX_CHUNK_TIMEOUT_MS));
    }
    const { chunkCount } = this.#options.offer.snapshot;
    const first = this.#takenCount;
    const end = Math.min(chunkCount, first + MAX_CHUNKS_UNDER_WAY);
    for (let number = first; number < end; number++) {
      if (this.#asked.has(number) || this.#early.has(number)) continue;
      const to = number === 0 ? this.#sourceOfHead() : this.#nextSource();
      if (to !== undefined) this.#ask(to, number, nowMs);
      else if (this.#isGoneEverywhere()) this.#giveUp();
      if (to === undefined) return;
    }
  }

  handle(from: number, chunk: ChunkMessage, nowMs: number): void {
    const { snapshotIdx, digest } = this.#options.offer.snapshot;
    if (this.#isEnded || chunk.snapshotIdx !== snapshotIdx || chunk.digest !== digest) return;
    const { number, bytes } = chunk;
    const asked = this.#asked.get(number);
    if (asked?.to === from) this.#windows.answered(from, nowMs - asked.atMs);
    this.#asked.delete(number);
    this.#silent.delete(from);
    const gapMs = nowMs - (this.#arrivals.get(from)?.atMs ?? asked?.atMs ?? nowMs);
    this.#arrivals.set(from, { atMs: nowMs, gapMs });
    if (bytes === undefined || !isIntactChunk(bytes, snapshotIdx, number)) this.#without.add(from);
    else if (number >= this.#takenCount) {
      this.#early.set(number, bytes);
      this.#givenBy = from;
    }
    this.#writeNext();
    this.poll(nowMs);
  }

  /** Cancels the fetch and discards its file. */
  end(): void {
    this.#isEnded = true;
    this.#writer.abandon();
  }

  /**
   * Whether the peers together deliver a chunk's size within each timeout. They may all be behind one
   * narrow link, so a chunk that is arriving is requested elsewhere only if that link is nearly idle.
   */
  #isFlowing(nowMs: number): boolean {
    const receivedBytes = this.#options.receivedBytes();
    if (receivedBytes - this.#flow.receivedBytes >= SNAPSHOT_CHUNK_BYTES)
      this.#flow = { atMs: nowMs, receivedBytes };
    return nowMs - this.#flow.atMs <= CHUNK_TIMEOUT_MS;
  }

  #ask(to: number, number: number, nowMs: number): void {
    const { snapshotIdx, digest } = this.#options.offer.snapshot;
    this.#asked.set(number, { to, atMs: nowMs, timeoutMs: this.#timeoutFor(to) });
    this.#options.send(to, { kind: 'chunkRequest', snapshotIdx, digest, number });
  }

  /**
   * Whether a peer has stopped responding to anything. On a slow link, heartbeats queue behind the
   * chunks, so the silence must also be much longer than the last chunk took.
   */
  #seemsDead(pid: number, nowMs: number): boolean {
    const { atMs = -Infinity, gapMs = 0 } = this.#arrivals.get(pid) ?? {};
    return nowMs - atMs > 2 * gapMs && !this.#options.isResponsive(pid);
  }

  /** The timeout for a request. It stays short as long as another peer can be asked instead. */
  #timeoutFor(pid: number): number {
    if (this.#canAskOtherThan(pid)) return CHUNK_TIMEOUT_MS;
    return this.#timeoutsMs.get(pid) ?? CHUNK_TIMEOUT_MS;
  }

  #canAskOtherThan(pid: number): boolean {
    return [...this.#options.connected].some(
      (other) => other !== pid && !this.#without.has(other) && !this.#silent.has(other),
    );
  }

  #sourceOfHead(): number | undefined {
    const { offeredBy } = this.#options;
    const isUsable = this.#candidates().includes(offeredBy) && !this.#silent.has(offeredBy);
    return isUsable ? offeredBy : this.#nextSource();
  }

  /** The peer with the fewest outstanding requests, or undefined if all are at their limit. */
  #nextSource(): number | undefined {
    const load = new Map(this.#sources().map((pid) => [pid, 0]));
    for (const { to } of this.#asked.values()) {
      const count = load.get(to);
      if (count !== undefined) load.set(to, count + 1);
    }
    const free = [...load].filter(([pid, count]) => count < this.#windows.sizeOf(pid));
    return free.sort(([, a], [, b]) => a - b)[0]?.[0];
  }

  /** Whether some peers are connected, and none of them has the snapshot. */
  #isGoneEverywhere(): boolean {
    return this.#options.connected.size > 0 && this.#sources().length === 0;
  }

  /** The connected peers that may have the snapshot: the responsive ones, or all if none is. */
  #candidates(): readonly number[] {
    const able = [...this.#options.connected].filter((pid) => !this.#without.has(pid));
    const responsive = able.filter(this.#options.isResponsive);
    return responsive.length > 0 ? responsive : able;
  }

  #sources(): readonly number[] {
    const able = this.#candidates();
    // Skip silent peers. A paused node keeps its link up, and would always look the least busy.
    const delivering = able.filter((pid) => !this.#silent.has(pid));
    // All peers are silent, so try them one after another, as any of them may have recovered.
    if (delivering.length === 0) {
      return [...this.#silent].filter((pid) => able.includes(pid)).slice(0, 1);
    }
    const leader = this.#options.leader();
    const others = delivering.filter((pid) => pid !== leader);
    return others.length > 0 ? others : delivering;
  }

  #writeNext(): void {
    if (this.#isWriting || !this.#early.has(this.#takenCount)) return;
    let isLast = false;
    while (!isLast && !this.#run.isFull && this.#early.has(this.#takenCount)) {
      const number = this.#takenCount++;
      const chunk = this.#early.get(number)!;
      this.#early.delete(number);
      if (number === 0 && !this.#readHead(chunk)) return;
      this.#position += chunk.length;
      this.#run.add(chunk);
      isLast = this.#takenCount === this.#options.offer.snapshot.chunkCount;
      if (!isLast) this.#digest = nextDigest(this.#digest, readChunkHeader(chunk)!.bodyCrc);
    }
    this.#isWriting = true;
    this.#run.writeTo(this.#writer, (error) => {
      if (this.#isEnded) return;
      this.#isWriting = false;
      if (error !== undefined) this.#giveUp(error);
      else if (isLast) this.#finish();
      else this.#writeNext();
    });
  }

  /**
   * Checks that this version can decode the snapshot. Once the log refers to it, the entries that
   * it replaces are gone (D27).
   */
  #readHead(chunk: Uint8Array): boolean {
    const decoded = decodeChunk(chunk);
    if (decoded.ok && decoded.value.kind === 'head') {
      this.#configuration = decoded.value.configuration;
      return true;
    }
    const reason = decoded.ok ? 'it does not begin with its head' : decoded.error.reason;
    const message = `cannot read a snapshot from another version: ${reason}`;
    this.#giveUp(new OmnikvError('OMNIKV_UNSUPPORTED_FORMAT', message));
    return false;
  }

  #finish(): void {
    if (this.#digest !== this.#options.offer.snapshot.digest) {
      this.#giveUp();
      return;
    }
    this.#writer.finish((error) => {
      if (this.#isEnded) return;
      if (error !== undefined) {
        this.#giveUp(error);
        return;
      }
      this.#isEnded = true;
      this.#options.onDone(this.#givenBy, this.#configuration);
    });
  }

  #giveUp(error?: Error): void {
    this.end();
    this.#options.onGone(error);
  }
}
