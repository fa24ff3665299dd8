/**
 * Fetches a snapshot from all nodes that have it, chunk by chunk, and writes it to the own disk.
 *
 * The offer says what the snapshot is, and its digest who has the same one. The leader is asked
 * only if nobody else has it, but for the head of what it has offered: who is asked keeps the
 * snapshot (X9). A transfer under way is finished before a newer snapshot is taken: finishing ends,
 * beginning anew need not. A restart begins anew (D27).
 */

import { OmnikvError } from '../../errors.js';
import {
  CHUNK_TIMEOUT_MS,
  CHUNKS_PER_SOURCE,
  MAX_CHUNK_TIMEOUT_MS,
  MAX_CHUNKS_UNDER_WAY,
} from '../../limits.js';
import type { Configuration } from '../../membership.js';
import type { SnapshotOffer } from '../../omnipaxos/model/messages.js';
import type { SnapshotStore, SnapshotWriter } from '../../storage/snapshot/snapshot-store.js';
import type { ChunkMessage, ChunkRequest } from '../../wire/relay-codec.js';
import { decodeChunk, nextDigest, readChunkHeader } from '../../wire/snapshot-codec.js';
import { ChunkRun } from './chunk-run.js';
import { isIntactChunk } from './stored-snapshot.js';

export interface SnapshotFetcherOptions {
  readonly store: SnapshotStore;
  readonly offer: SnapshotOffer;
  readonly offeredBy: number;
  /** It takes no other's place. */
  readonly isFirst: boolean;
  readonly connected: ReadonlySet<number>;
  /** As far as it is known. */
  readonly leader: () => number;
  readonly send: (to: number, message: ChunkRequest) => void;
  /**
   * It is on the disk, and its digest is the offered one. `givenBy`: who gave the last chunk, and so has the log behind
   * it (X9). `configuration`: see `StateHead`.
   */
  readonly onDone: (givenBy: number, configuration: Configuration | undefined) => void;
  /** Nobody has it any more, or what came was something else: another offer is needed. */
  readonly onGone: (error?: Error) => void;
}

interface Asked {
  readonly to: number;
  readonly atMs: number;
  readonly patienceMs: number;
}

export class SnapshotFetcher {
  readonly #options: SnapshotFetcherOptions;
  readonly #writer: SnapshotWriter;
  readonly #run = new ChunkRun();
  /** Chunks that are on their way, by number. */
  readonly #asked = new Map<number, Asked>();
  /** Chunks that came before their turn. */
  readonly #early = new Map<number, Uint8Array>();
  readonly #without = new Set<number>();
  /** Who let the last chunk wait too long, and has sent none since: the longest first. */
  readonly #silent = new Set<number>();
  /** Of those who were late: over a slow link, asking again makes the rest later still. */
  readonly #patienceMs = new Map<number, number>();
  /** So many chunks are written, or being written. */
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

  /** What has come, as a part of all that was decided when it was offered: from 0 to 1. */
  get learned(): number {
    return (this.#progress * this.snapshotIdx) / this.#options.offer.decidedIdx;
  }

  /** What its file takes so far. */
  get sizeBytes(): number {
    return this.#position;
  }

  get #progress(): number {
    return this.#position / this.#options.offer.snapshot.sizeBytes;
  }

  /**
   * Another snapshot that spares most of the log takes its place once, in its first half. Later ones do only if nobody
   * who may have this one answers. The same one never does: over a slow link, beginning anew would never end.
   */
  givesWayTo(newOffer: SnapshotOffer): boolean {
    const { connected, offer, isFirst } = this.#options;
    if (newOffer.snapshot.digest === offer.snapshot.digest) return false;
    const endIdx = Math.max(offer.decidedIdx, newOffer.decidedIdx);
    const logBehind = endIdx - newOffer.snapshot.snapshotIdx;
    const sparesMost = 2 * logBehind < offer.decidedIdx - offer.snapshot.snapshotIdx;
    if (isFirst && this.#progress < 0.5 && sparesMost) return true;
    return [...connected].every((pid) => this.#without.has(pid) || this.#silent.has(pid));
  }

  /** Who did not have this snapshot may have made it since. */
  offered(from: number, { snapshot }: SnapshotOffer): void {
    if (snapshot.digest === this.#options.offer.snapshot.digest) this.#without.delete(from);
  }

  /** Asks for chunks that nobody brings. Called at the end of a turn, and each tick. */
  look(nowMs: number): void {
    if (this.#isEnded) return;
    for (const [number, { to, atMs, patienceMs }] of this.#asked) {
      if (nowMs - atMs <= patienceMs && this.#options.connected.has(to)) continue;
      this.#asked.delete(number);
      this.#silent.delete(to);
      this.#silent.add(to);
      this.#patienceMs.set(to, Math.min(2 * patienceMs, MAX_CHUNK_TIMEOUT_MS));
    }
    const { chunkCount } = this.#options.offer.snapshot;
    const first = this.#takenCount;
    const end = Math.min(chunkCount, first + MAX_CHUNKS_UNDER_WAY);
    for (let number = first; number < end; number++) {
      if (this.#asked.has(number) || this.#early.has(number)) continue;
      const to = number === 0 ? this.#sourceOfHead() : this.#nextSource();
      if (to !== undefined) this.#ask(to, number, nowMs);
      else if (this.#isGoneEverywhere) this.#giveUp();
      if (to === undefined) return;
    }
  }

  handle(from: number, chunk: ChunkMessage, nowMs: number): void {
    const { snapshotIdx, digest } = this.#options.offer.snapshot;
    if (this.#isEnded || chunk.snapshotIdx !== snapshotIdx || chunk.digest !== digest) return;
    const { number, bytes } = chunk;
    this.#asked.delete(number);
    this.#silent.delete(from);
    if (bytes === undefined || !isIntactChunk(bytes, snapshotIdx, number)) this.#without.add(from);
    else if (number >= this.#takenCount) {
      this.#early.set(number, bytes);
      this.#givenBy = from;
    }
    this.#writeNext();
    this.look(nowMs);
  }

  /** Another state has made it useless, or the node stops. */
  end(): void {
    this.#isEnded = true;
    this.#writer.abandon();
  }

  #ask(to: number, number: number, nowMs: number): void {
    const { snapshotIdx, digest } = this.#options.offer.snapshot;
    this.#asked.set(number, { to, atMs: nowMs, patienceMs: this.#patienceWith(to) });
    this.#options.send(to, { kind: 'chunkRequest', snapshotIdx, digest, number });
  }

  /** Where another one can be asked instead, nobody waits for a slow one. */
  #patienceWith(pid: number): number {
    const canAskOther = [...this.#options.connected].some(
      (other) => other !== pid && !this.#without.has(other) && !this.#silent.has(other),
    );
    return canAskOther ? CHUNK_TIMEOUT_MS : (this.#patienceMs.get(pid) ?? CHUNK_TIMEOUT_MS);
  }

  #sourceOfHead(): number | undefined {
    const { offeredBy, connected } = this.#options;
    const isAwake = !this.#without.has(offeredBy) && !this.#silent.has(offeredBy);
    return isAwake && connected.has(offeredBy) ? offeredBy : this.#nextSource();
  }

  /** The one with the fewest chunks under way; undefined if all have enough. */
  #nextSource(): number | undefined {
    const load = new Map(this.#sources().map((pid) => [pid, 0]));
    for (const { to } of this.#asked.values()) {
      const count = load.get(to);
      if (count !== undefined) load.set(to, count + 1);
    }
    const [idlest] = [...load].sort(([, a], [, b]) => a - b);
    return idlest !== undefined && idlest[1] < CHUNKS_PER_SOURCE ? idlest[0] : undefined;
  }

  /** Somebody can be reached, and nobody of them has the snapshot. */
  get #isGoneEverywhere(): boolean {
    return this.#options.connected.size > 0 && this.#sources().length === 0;
  }

  #sources(): readonly number[] {
    const able = [...this.#options.connected].filter((pid) => !this.#without.has(pid));
    // A link may be up and its node stopped: it would be the idlest one for ever.
    const awake = able.filter((pid) => !this.#silent.has(pid));
    // Nobody answers: one after the other is asked again, as each may be back.
    if (awake.length === 0) {
      return [...this.#silent].filter((pid) => able.includes(pid)).slice(0, 1);
    }
    const leader = this.#options.leader();
    const others = awake.filter((pid) => pid !== leader);
    return others.length > 0 ? others : awake;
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

  /** Once the log names a snapshot there is no way back: one that cannot be read is no use (D27). */
  #readHead(chunk: Uint8Array): boolean {
    const decoded = decodeChunk(chunk);
    if (decoded.ok && decoded.value.kind === 'head') {
      this.#configuration = decoded.value.configuration;
      return true;
    }
    const reason = decoded.ok ? 'it does not begin with its head' : decoded.error.reason;
    const message = `a snapshot of a node with another version: ${reason}`;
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
