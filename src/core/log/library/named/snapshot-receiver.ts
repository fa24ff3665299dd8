/**
 * Downloads an offered snapshot, and installs it once it is complete, verified and durable (Z11).
 * The receiver asks for each chunk, so chunks may be lost, repeated or reordered.
 */

import { MAX_LIBRARY_SNAPSHOT_BYTES } from '../../../base/limits.ts';
import { copyValue } from '../../storage/format/copy-value.ts';
import { isSameSnapshot } from '../../storage/own-snapshots.ts';
import type { Pid } from '../../omnipaxos/model/ballot.ts';
import type { SnapshotOffer } from '../../omnipaxos/model/messages.ts';
import { CHUNK_BYTES, type SnapshotChunk } from './control-messages.ts';
import type { ServerContext } from './server-context.ts';
import type { StoredSnapshot } from './stored-snapshot.ts';
import { describeSnapshot } from './trim-record.ts';

const MIN_WINDOW_CHUNKS = 2;
const MAX_WINDOW_CHUNKS = 64;
/** After this many timeouts without a chunk, another offer replaces the download. */
const MIN_STALL_TIMEOUTS = 5;
/** Each replacement doubles that wait up to this value, in case all links are slow. */
const MAX_STALL_TIMEOUTS = 40;
/** This is shorter than the time for which a source keeps its snapshot for a silent receiver. */
const MAX_RETRY_TIMEOUTS = 16;

interface Download {
  readonly from: Pid;
  readonly offer: SnapshotOffer;
  readonly bytes: Buffer;
  readonly missing: Set<number>;
  /** The chunks that are under way, with the tick of their request. */
  readonly requested: Map<number, number>;
  /** The chunks that were requested more than once. Their delay is unknown (Karn's algorithm). */
  readonly retried: Set<number>;
  windowChunks: number;
  /** The silence after which the requests are repeated. */
  retryTicks: number;
  heardAtTick: number;
  retriedAtTick: number;
  source?: Pick<SnapshotChunk, 'configuration'>;
}

export class SnapshotReceiver<T> {
  readonly #context: ServerContext<T>;
  readonly #stored: StoredSnapshot<T>;
  #download: Download | undefined;
  #stallTimeouts = MIN_STALL_TIMEOUTS;

  constructor(context: ServerContext<T>, stored: StoredSnapshot<T>) {
    this.#context = context;
    this.#stored = stored;
  }

  get isActive(): boolean {
    return this.#download !== undefined;
  }

  get isProgressing(): boolean {
    return this.#download?.source !== undefined && !this.#isStalled(this.#download);
  }

  handleOffer(from: Pid, offer: SnapshotOffer): void {
    const { snapshotIdx, sizeBytes } = offer.snapshot;
    const { server, nowTicks } = this.#context;
    if (snapshotIdx <= server.getDecidedIdx() || sizeBytes > MAX_LIBRARY_SNAPSHOT_BYTES) return;
    if (!this.#isWorthStarting(from, offer)) return;
    if (this.#download !== undefined && this.#download.from !== from)
      this.#stallTimeouts = Math.min(2 * this.#stallTimeouts, MAX_STALL_TIMEOUTS);
    // An empty snapshot also has one chunk, which carries its configuration.
    const length = Math.max(1, Math.ceil(sizeBytes / CHUNK_BYTES));
    this.#download = {
      from,
      offer,
      bytes: Buffer.alloc(sizeBytes),
      missing: new Set(Array.from({ length }, (_, chunk) => chunk)),
      requested: new Map(),
      retried: new Set(),
      windowChunks: MIN_WINDOW_CHUNKS,
      retryTicks: this.#timeoutTicks,
      heardAtTick: nowTicks(),
      retriedAtTick: nowTicks(),
    };
    this.#request(this.#download);
  }

  handleChunk(from: Pid, body: SnapshotChunk): void {
    const download = this.#download;
    if (download?.from !== from) return;
    const { snapshotIdx, digest } = download.offer.snapshot;
    if (body.snapshotIdx !== snapshotIdx || body.digest !== digest) return;
    download.heardAtTick = this.#context.nowTicks();
    if (!download.missing.delete(body.chunk)) return;
    download.bytes.write(body.base64, body.chunk * CHUNK_BYTES, 'base64');
    download.source = { configuration: copyValue(body.configuration) };
    this.#adaptToDelay(download, body.chunk);
    download.requested.delete(body.chunk);
    this.#request(download);
  }

  tick(): void {
    const download = this.#download;
    if (download === undefined) return;
    const { server, nowTicks } = this.#context;
    if (download.offer.snapshot.snapshotIdx <= server.getDecidedIdx()) this.#download = undefined;
    else if (download.missing.size === 0) {
      if (this.#stored.canSave) this.#install(download);
    } else {
      // While any chunks arrive, the others may merely be queued behind them.
      const silentTicks = nowTicks() - Math.max(download.heardAtTick, download.retriedAtTick);
      if (silentTicks < Math.min(download.retryTicks, MAX_RETRY_TIMEOUTS * this.#timeoutTicks))
        return;
      // Retries back off, because each one queues more chunks on a link that may just be slow.
      download.retryTicks *= 2;
      download.retriedAtTick = nowTicks();
      for (const chunk of download.requested.keys()) download.retried.add(chunk);
      download.requested.clear();
      resize(download, download.windowChunks / 2);
      this.#request(download);
    }
  }

  get #timeoutTicks(): number {
    return this.#context.timeoutTicks + this.#context.server.roundTripTicks;
  }

  #adaptToDelay(download: Download, chunk: number): void {
    const requestedAtTick = download.requested.get(chunk);
    if (requestedAtTick === undefined || download.retried.has(chunk)) return;
    const { nowTicks, timeoutTicks, server } = this.#context;
    const delayTicks = nowTicks() - requestedAtTick;
    download.retryTicks = Math.max(this.#timeoutTicks, 2 * delayTicks);
    // Heartbeats wait behind the chunks, so the window grows only while the link's queue is short.
    const isPrompt = delayTicks <= timeoutTicks / 3 + server.roundTripTicks;
    resize(download, download.windowChunks + (isPrompt ? 1 : -1));
  }

  #isStalled({ heardAtTick }: Download): boolean {
    return this.#context.nowTicks() - heardAtTick > this.#stallTimeouts * this.#timeoutTicks;
  }

  #isWorthStarting(from: Pid, { snapshot, isAnswer }: SnapshotOffer): boolean {
    const current = this.#download;
    if (current === undefined) return isAnswer && this.#stored.canSave;
    if (current.from === from) {
      if (isSameSnapshot(snapshot, current.offer.snapshot)) return false;
      // The source no longer has the snapshot that is being downloaded.
      if (snapshot.snapshotIdx > current.offer.snapshot.snapshotIdx) return true;
    }
    return isAnswer && this.#isStalled(current);
  }

  #request({ from, offer, missing, requested, windowChunks }: Download): void {
    const { snapshotIdx, digest } = offer.snapshot;
    for (const chunk of missing) {
      if (requested.size >= windowChunks) return;
      if (requested.has(chunk)) continue;
      requested.set(chunk, this.#context.nowTicks());
      this.#context.send(from, { kind: 'snapshotRequest', snapshotIdx, digest, chunk });
    }
  }

  #install({ from, offer, bytes, source }: Download): void {
    const { warn, installSnapshot } = this.#context;
    this.#download = undefined;
    this.#stallTimeouts = MIN_STALL_TIMEOUTS;
    const info = describeSnapshot(offer.snapshot.snapshotIdx, bytes);
    if (source === undefined || !isSameSnapshot(info, offer.snapshot)) {
      warn(
        `a snapshot from server ${from} arrived damaged, so your network alters messages. The server tries again`,
      );
      this.#stored.postponeSaving();
      return;
    }
    const { configuration } = source;
    this.#stored.save({ info, bytes }, configuration, () =>
      installSnapshot(from, offer, configuration),
    );
  }
}

function resize(download: Download, windowChunks: number): void {
  download.windowChunks = Math.min(Math.max(windowChunks, MIN_WINDOW_CHUNKS), MAX_WINDOW_CHUNKS);
}
