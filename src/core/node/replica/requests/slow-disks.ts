/**
 * Tells the replica how slow disks affect the requests that it holds (E13).
 *
 * A node whose own disk has put it behind the cluster must let its clients go, because another node
 * can serve them now. A leader whose quorum is slow must keep them, because no node is faster.
 */

import { DEFAULT_ELECTION_TICK_TIMEOUT, TICK_MS } from '../../../base/limits.ts';
import type { Storage } from '../../../log/omnipaxos/model/storage-port.ts';
import { StepTime } from '../../../log/omnipaxos/roles/step-time.ts';
import type { ClientCommand } from '../../../store/wire/client-messages.ts';
import type { Consensus } from '../ports/consensus.ts';

/** A flush of this node is slow once it has taken this long. */
const SLOW_FLUSH_TICKS = DEFAULT_ELECTION_TICK_TIMEOUT;
/** A quorum is slow if it takes this long to decide. That is more than any supported distance. */
const SLOW_QUORUM_TICKS = 2 * DEFAULT_ELECTION_TICK_TIMEOUT;
/** A quorum that has decided nothing for this long is stalled, and waiting longer would not help. */
const STALLED_QUORUM_TICKS = 20 * DEFAULT_ELECTION_TICK_TIMEOUT;
/** A Redis batch waits up to two flushes for the log to be applied, and up to two for its entry. */
const GRACE_FLUSHES = 4;
const MAX_GRACE_MS = 12_000;

export interface SlowDisksOptions {
  readonly pid: number;
  readonly consensus: Consensus;
  readonly storage: Pick<Storage<Uint8Array>, 'durablePosition'>;
  readonly tickMs?: number | undefined;
}

export class SlowDisks {
  readonly #options: SlowDisksOptions;
  readonly #flushTime = new StepTime();
  readonly #decideTime = new StepTime(STALLED_QUORUM_TICKS);
  /** The highest decided index that a leader has announced in a heartbeat. */
  #announcedIdx = 0;

  constructor(options: SlowDisksOptions) {
    this.#options = options;
  }

  /**
   * Whether this node's flush is slow, and keeps it from leading or from following the log. It
   * cannot promise a ballot, or the leader has stopped sending it entries.
   */
  get isLeftBehind(): boolean {
    if (this.#flushTime.ageTicks < SLOW_FLUSH_TICKS) return false;
    const { consensus } = this.#options;
    return consensus.status().phase !== 'accept' || consensus.getDecidedIdx() < this.#announcedIdx;
  }

  /**
   * The node whose ballot this node has promised, if this node is left behind. That node may be
   * serving long before the promise is durable here.
   */
  get promisedLeader(): { readonly pid: number; readonly isReady: false } | undefined {
    if (!this.isLeftBehind) return undefined;
    const { n, pid } = this.#options.consensus.status().promise;
    return n > 0 && pid !== this.#options.pid ? { pid, isReady: false } : undefined;
  }

  /** Whether a quorum answers the leader, but has long stored no entry. Its disks may be full. */
  get isQuorumStalled(): boolean {
    return this.#decideTime.ageTicks >= STALLED_QUORUM_TICKS;
  }

  /**
   * How much longer than its deadline this node works on a write. It is 0 unless this node leads a
   * slow quorum, and the deadline only ends one attempt. The client would send the write again, and
   * it would lose its place: a Redis batch could then wait forever for an applied log (G9).
   */
  graceMsOf(command: ClientCommand): number {
    const { recentTicks } = this.#decideTime;
    if (recentTicks < SLOW_QUORUM_TICKS || this.isQuorumStalled) return 0;
    if (!this.#isServing() || !isSentInAttempts(command)) return 0;
    const { tickMs = TICK_MS } = this.#options;
    return Math.min(GRACE_FLUSHES * recentTicks * tickMs, MAX_GRACE_MS);
  }

  leaderAnnounced(decidedIdx: number): void {
    this.#announcedIdx = Math.max(this.#announcedIdx, decidedIdx);
  }

  onTick(): void {
    const { consensus, storage } = this.#options;
    this.#flushTime.tick(storage.durablePosition, consensus.hasUnflushed ? Infinity : 0);
    this.#decideTime.tick(consensus.getDecidedIdx(), consensus.getAcceptedIdx());
    if (!this.#isServing()) this.#decideTime.restart();
  }

  #isServing(): boolean {
    const { consensus } = this.#options;
    if (consensus.getCurrentLeader()?.isReady !== true) return false;
    return consensus.refusal(0) !== 'OMNIKV_NO_QUORUM';
  }
}

/** Whether clients give this write a short deadline per attempt, and repeat it until it ends. */
function isSentInAttempts(command: ClientCommand): boolean {
  if (command.kind === 'register') return true;
  const { kind } = command.operation;
  return kind === 'redis' || kind === 'acquire' || kind === 'renew' || kind === 'release';
}
