/**
 * Notices data that may hold up heartbeats on a link, and reports it to the election (E15).
 *
 * Only the receiver sees that bytes arrive, because the sender's kernel accepts megabytes at once. It
 * therefore sends receipts. They travel in the other direction, and so do not wait behind that data.
 */

import { TICK_MS } from '../../base/limits.ts';
import type { Clock } from '../../base/platform/ports/index.ts';
import type { TransferNotice } from '../../store/wire/relay-codec.ts';
import type { Consensus } from './ports/consensus.ts';

/** Less data than this since a peer's last heartbeat does not hold up its next one. */
const BULK_BYTES = 16 * 1_024;
/** A frame that takes this long to arrive shows that the link is fully occupied. */
const SLOW_FRAME_MS = 2 * TICK_MS;
/** A link counts as occupied for this long after a piece of a slow frame. */
const OCCUPIED_MS = 500;
/** A heartbeat round has several reports. */
const REPORT_MS = 4 * TICK_MS;

export interface TransfersOptions {
  readonly consensus: Pick<Consensus, 'noteTransfer'>;
  readonly clock: Clock;
  readonly send: (to: number, notice: TransferNotice) => void;
  /** Runs `handle` as an input of the replica. */
  readonly input: (handle: () => void) => void;
}

interface Inbound {
  /** The bytes since the peer's last heartbeat or the last report. */
  sizeBytes: number;
  /** When the frame that is incomplete began to arrive, or Infinity if there is none. */
  openedAtMs: number;
  reportedAtMs: number;
  /** When a slow frame last made progress, in either direction. */
  slowAtMs: number;
}

export class Transfers {
  /** The bytes that have arrived from all peers. */
  receivedBytes = 0;
  readonly #options: TransfersOptions;
  readonly #inbound = new Map<number, Inbound>();

  constructor(options: TransfersOptions) {
    this.#options = options;
  }

  /** Whether a slow frame is passing to or from the peer, so that a late answer was not lost (L8). */
  isOccupied(pid: number): boolean {
    return this.#options.clock.nowMs() - this.#inboundOf(pid).slowAtMs < OCCUPIED_MS;
  }

  /** When a slow frame last made progress to or from any peer. */
  get movedAtMs(): number {
    let atMs = -Infinity;
    for (const { slowAtMs } of this.#inbound.values()) atMs = Math.max(atMs, slowAtMs);
    return atMs;
  }

  /** See `Replica.bytesArrived`. */
  onBytes(from: number, sizeBytes: number, openBytes: number): void {
    const link = this.#inboundOf(from);
    this.receivedBytes += sizeBytes;
    link.sizeBytes += sizeBytes;
    if (link.sizeBytes < BULK_BYTES && openBytes === 0 && link.openedAtMs === Infinity) return;
    const nowMs = this.#options.clock.nowMs();
    const isSlow = nowMs - link.openedAtMs >= SLOW_FRAME_MS;
    if (openBytes <= sizeBytes) link.openedAtMs = openBytes === 0 ? Infinity : nowMs;
    if (isSlow || link.sizeBytes >= BULK_BYTES) this.#report(from, nowMs, isSlow);
  }

  onNotice(from: number, { form }: TransferNotice): void {
    const { consensus, clock } = this.#options;
    if (form === 'slowReceipt') this.#inboundOf(from).slowAtMs = clock.nowMs();
    if (form !== 'piece') consensus.noteTransfer(from, true);
    else this.#report(from, clock.nowMs(), true);
  }

  heartbeatFrom(pid: number): void {
    this.#inboundOf(pid).sizeBytes = 0;
  }

  linkDown(pid: number): void {
    this.#inbound.delete(pid);
  }

  #report(from: number, nowMs: number, isSlow: boolean): void {
    const { consensus, send, input } = this.#options;
    const link = this.#inboundOf(from);
    if (nowMs - link.reportedAtMs < REPORT_MS) return;
    link.reportedAtMs = nowMs;
    // Receipts are bytes too, and must not cause each other without end.
    link.sizeBytes = 0;
    if (isSlow) link.slowAtMs = nowMs;
    const form = isSlow ? 'slowReceipt' : 'receipt';
    input(() => {
      if (consensus.noteTransfer(from, isSlow)) send(from, { kind: 'transfer', form });
    });
  }

  #inboundOf(pid: number): Inbound {
    let link = this.#inbound.get(pid);
    if (link === undefined) {
      link = { sizeBytes: 0, openedAtMs: Infinity, reportedAtMs: -Infinity, slowAtMs: -Infinity };
      this.#inbound.set(pid, link);
    }
    return link;
  }
}
