/**
 * The last reading of a leader's clock that this node has received, and its age (V12).
 *
 * Within one ballot, the leader's clock keeps pace with real time. Any of its readings, plus the time
 * since that arrived, therefore tells what the clock would show now. The node stores one reading for
 * each ballot, and another one only if its own clocks have drifted or were set.
 *
 * A later leader may have lost time and then started TTLs, which an older reading would cut short.
 * Each reading therefore has a cover, which names the clock entries that no later leader wrote (V13).
 */

import { decodeCommand, isClockEntry } from '../../../store/kv/operations/command-codec.ts';
import { ballotsEqual, compareBallots, maxBallot } from '../../../log/omnipaxos/model/ballot.ts';
import type { Ballot } from '../../../log/omnipaxos/model/ballot.ts';
import type { Storage } from '../../../log/omnipaxos/model/storage-port.ts';
import type { Clock, HostTime } from '../../../base/platform/ports/index.ts';
import type { ClockAnchor, AnchorStore } from './clock-file.ts';
import type { AgedReading, Cover, LeaderReading } from '../../../store/wire/clock-codec.ts';
import type { Consensus } from '../ports/consensus.ts';

/** The stored anchor is replaced once it misjudges the leader's clock by more than this. */
export const ANCHOR_TOLERANCE_MS = 200;
/** A reading that is further behind the time that the last one predicts may have waited (V17). */
export const MAX_DELAY_MS = 1_000;
/** How many entries are read at once in the search for the last clock entry. */
const SEARCH_ENTRIES = 64;
const NO_COVER: Cover = { decidedIdx: 0, lastEntry: undefined };

/** What a node needs in order to count the time in which it was not running. */
export interface DowntimePorts {
  readonly store: AnchorStore;
  readonly hostTime: () => HostTime;
}

export interface LastReadingOptions extends DowntimePorts {
  readonly consensus: Consensus;
  readonly storage: Pick<Storage<Uint8Array>, 'state'>;
  readonly clock: Clock;
}

export class LastReading {
  readonly #options: LastReadingOptions;
  #anchor: ClockAnchor | undefined;
  #stored: ClockAnchor | undefined;
  /** The monotonic time at which the reading arrived; undefined if an earlier process got it. */
  #arrivedAtMs: number | undefined;
  #promise: Ballot;

  constructor(options: LastReadingOptions) {
    this.#options = options;
    this.#promise = options.consensus.getPromise();
    this.#anchor = this.#stored = options.store.load();
    // The cover must be durable before this node accepts another ballot, or a crash during the
    // recovery would lose the outage.
    if (this.#extendCover()) options.store.saveNow((this.#stored = this.#anchor!));
  }

  /** Whether the host was suspended since the reading arrived, which stops the monotonic clock. */
  get hasSlept(): boolean {
    return this.#sleptMs() > MAX_DELAY_MS;
  }

  /** Whether the reading has waited on its way, unless its leader's clock has lost time. */
  seemsLate({ logMs }: LeaderReading): boolean {
    if (this.#anchor === undefined) return false;
    const presentMs = this.#anchor.reading.logMs + this.#ageMs(this.#anchor) + this.#sleptMs();
    return presentMs - logMs > MAX_DELAY_MS;
  }

  /** Whether this node has a later reading. */
  supersedes({ ballot, logMs }: LeaderReading): boolean {
    const own = this.#anchor?.reading;
    return own !== undefined && (compareBallots(own.ballot, ballot) || own.logMs - logMs) > 0;
  }

  report(): AgedReading | undefined {
    this.#extendCover();
    if (this.#anchor === undefined) return undefined;
    const { reading, cover } = this.#anchor;
    // The kernel may measure a suspension with the hardware's wall clock, so such an age is not live.
    const sleptMs = this.hasSlept ? this.#sleptMs() : 0;
    const isLive = this.#arrivedAtMs !== undefined && sleptMs === 0;
    return { ...reading, cover, isLive, ageMs: this.#ageMs(this.#anchor) + sleptMs };
  }

  receive(reading: LeaderReading): void {
    if (this.supersedes(reading)) return;
    const old = this.#anchor;
    this.#arrivedAtMs = this.#options.clock.nowMs();
    this.#anchor = { reading, cover: old?.cover ?? NO_COVER, host: this.#options.hostTime() };
    this.#extendCover();
    const stored = this.#options.store.hasFailed ? undefined : this.#stored;
    if (stored === undefined || !predicts(stored, this.#anchor)) this.#save();
  }

  /** A new promise is the last moment at which the log is known to hold no later clock entry. */
  onTurn(): void {
    const promise = this.#options.consensus.getPromise();
    if (ballotsEqual(promise, this.#promise)) return;
    this.#promise = promise;
    this.#extendCover();
    if (this.#anchor !== this.#stored) this.#save();
  }

  #ageMs({ host }: ClockAnchor): number {
    const { clock, hostTime } = this.#options;
    const arrivedAtMs = this.#arrivedAtMs;
    const ageMs =
      arrivedAtMs === undefined ? elapsedMs(host, hostTime()) : clock.nowMs() - arrivedAtMs;
    return Math.max(0, Math.floor(ageMs));
  }

  #sleptMs(): number {
    const anchor = this.#anchor;
    if (anchor?.host.bootId === undefined) return 0;
    return Math.max(0, elapsedMs(anchor.host, this.#options.hostTime()) - this.#ageMs(anchor));
  }

  #save(): void {
    this.#options.store.save((this.#stored = this.#anchor!));
  }

  /** Covers the whole log, unless a later ballot has changed it. Returns true if the cover grew. */
  #extendCover(): boolean {
    const anchor = this.#anchor;
    if (anchor === undefined) return false;
    const { consensus, storage } = this.#options;
    const { acceptedRound, decidedRound } = storage.state();
    const newest = maxBallot(acceptedRound, decidedRound);
    if (compareBallots(newest, anchor.reading.ballot) > 0) return false;
    const cover = { decidedIdx: consensus.getDecidedIdx(), lastEntry: lastClockEntry(consensus) };
    if (JSON.stringify(cover) === JSON.stringify(anchor.cover)) return false;
    this.#anchor = { ...anchor, cover };
    return true;
  }
}

/** The uptime cannot be set, so it is preferred unless the host has rebooted. */
function elapsedMs(from: HostTime, to: HostTime): number {
  const isSameBoot =
    from.bootId !== undefined && from.bootId === to.bootId && to.uptimeMs >= from.uptimeMs;
  return isSameBoot ? to.uptimeMs - from.uptimeMs : to.wallMs - from.wallMs;
}

/** Whether the stored anchor yields about the same log time as the new one, by both host clocks. */
function predicts(stored: ClockAnchor, { reading, host }: ClockAnchor): boolean {
  if (!ballotsEqual(stored.reading.ballot, reading.ballot)) return false;
  if (stored.host.bootId !== host.bootId) return false;
  const passedMs = reading.logMs - stored.reading.logMs;
  return [host.wallMs - stored.host.wallMs, elapsedMs(stored.host, host)].every(
    (ms) => Math.abs(ms - passedMs) <= ANCHOR_TOLERANCE_MS,
  );
}

/** Returns the last clock entry that is not known to be decided. */
function lastClockEntry(consensus: Consensus): Cover['lastEntry'] {
  const decidedIdx = consensus.getDecidedIdx();
  for (let toIdx = consensus.getAcceptedIdx(); toIdx > decidedIdx; toIdx -= SEARCH_ENTRIES) {
    const entries = consensus.readEntries(Math.max(decidedIdx, toIdx - SEARCH_ENTRIES), toIdx);
    const found = entries?.findLast(({ entry }) => isClockEntry(entry));
    const decoded = found && decodeCommand(found.entry);
    if (decoded?.ok !== true || decoded.value.kind !== 'clock') continue;
    return { logMs: decoded.value.logMs, wallMs: decoded.value.wallMs };
  }
  return undefined;
}
