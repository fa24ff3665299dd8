/**
 * Serves the chunks of the stored snapshot, and holds back the next snapshot meanwhile. A receiver
 * needs this one and the entries after it, or it would have to start again, possibly forever (X9).
 */

import { MAX_LOG_BEHIND_SERVED_BYTES } from '../../../base/limits.ts';
import { copyValue } from '../../storage/format/copy-value.ts';
import type { LogIndex, Pid } from '../../omnipaxos/model/ballot.ts';
import { CHUNK_BYTES, type SnapshotRequest } from './control-messages.ts';
import { LogGrowth } from './log-growth.ts';
import type { ServerContext } from './server-context.ts';
import type { StoredSnapshot } from './stored-snapshot.ts';

/** A receiver without progress is forgotten after this many election timeouts. */
const HOLD_TIMEOUTS = 30;
/** A receiver is silent while it saves and restores, so it gets one more timeout for each such size. */
const BYTES_PER_TIMEOUT = 4_000_000;
const MAX_WAITING_REQUESTS = 16;

interface Receiver {
  progressAtTick: number;
  decidedIdx: LogIndex;
  /** This server's decided index when it last heard of the receiver. */
  goalIdx: LogIndex;
}

export class SnapshotSender<T> {
  readonly #context: ServerContext<T>;
  readonly #stored: StoredSnapshot<T>;
  readonly #receivers = new Map<Pid, Receiver>();
  /** The requests that arrived while the snapshot was being loaded. */
  readonly #waiting: { readonly from: Pid; readonly request: SnapshotRequest }[] = [];
  readonly #heldLog: LogGrowth<T>;

  constructor(context: ServerContext<T>, stored: StoredSnapshot<T>) {
    this.#context = context;
    this.#stored = stored;
    this.#heldLog = new LogGrowth(context);
  }

  get hasReceivers(): boolean {
    return this.#receivers.size > 0;
  }

  /** Whether the next snapshot must wait, because a receiver is active and the log still small. */
  isHolding(): boolean {
    const { info } = this.#stored;
    if (info === undefined || !this.hasReceivers) return false;
    const maxBytes = Math.max(MAX_LOG_BEHIND_SERVED_BYTES, 2 * info.sizeBytes);
    return !this.#heldLog.reaches(maxBytes, info.snapshotIdx, this.#context.server.getDecidedIdx());
  }

  handleRequest(from: Pid, request: SnapshotRequest): void {
    const { server, nowTicks } = this.#context;
    // Even an outdated request counts. Otherwise frequent snapshots could outdate every offer.
    this.#receivers.set(from, {
      progressAtTick: nowTicks(),
      decidedIdx: 0,
      goalIdx: server.getDecidedIdx(),
    });
    this.#serve(from, request);
  }

  /** Follows a receiver through the entries after the snapshot, until it is one hello behind. */
  noteProgress(from: Pid, decidedIdx: LogIndex): void {
    const receiver = this.#receivers.get(from);
    if (receiver === undefined) return;
    if (decidedIdx >= receiver.goalIdx) this.#receivers.delete(from);
    receiver.goalIdx = this.#context.server.getDecidedIdx();
    if (decidedIdx <= receiver.decidedIdx) return;
    receiver.decidedIdx = decidedIdx;
    receiver.progressAtTick = this.#context.nowTicks();
  }

  tick(): void {
    if (!this.hasReceivers) return;
    const { nowTicks, timeoutTicks } = this.#context;
    for (const { from, request } of this.#waiting.splice(0)) this.#serve(from, request);
    const timeouts = HOLD_TIMEOUTS + (this.#stored.info?.sizeBytes ?? 0) / BYTES_PER_TIMEOUT;
    for (const [pid, { progressAtTick }] of this.#receivers)
      if (nowTicks() - progressAtTick > timeouts * timeoutTicks) this.#receivers.delete(pid);
  }

  #serve(from: Pid, request: SnapshotRequest): void {
    const { snapshotIdx, digest, chunk } = request;
    const { info, configuration } = this.#stored;
    // With the current configuration instead, the receiver could vote in it without its log (Z12).
    if (configuration === 'unknown') return;
    if (info?.snapshotIdx !== snapshotIdx || info.digest !== digest) return;
    const bytes = this.#stored.read()?.subarray(chunk * CHUNK_BYTES, (chunk + 1) * CHUNK_BYTES);
    if (bytes === undefined) {
      if (this.#waiting.length < MAX_WAITING_REQUESTS) this.#waiting.push({ from, request });
      return;
    }
    this.#context.send(from, {
      kind: 'snapshotChunk',
      snapshotIdx,
      digest,
      chunk,
      configuration: copyValue(configuration),
      base64: Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64'),
    });
  }
}
