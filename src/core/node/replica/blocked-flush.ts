/**
 * Keeps the first slow flush of a cluster from causing an election (E14).
 *
 * A disk that has been fast is written on the event loop (R8), so the first slow flush freezes the
 * node. If all disks become slow, the nodes wake at different times. A follower that has been frozen
 * would find its leader silent, or unhappy over the lost quorum, and run against it although its own
 * disk is no better. The follower therefore stops its protocol clock until the leader has recovered.
 */

import { DEFAULT_ELECTION_TICK_TIMEOUT, TICK_MS } from '../../base/limits.ts';
import type { Clock } from '../../base/platform/ports/index.ts';
import type { Consensus } from './ports/consensus.ts';

/** A shorter freeze does not outlast a heartbeat round. */
const MIN_BLOCKED_MS = DEFAULT_ELECTION_TICK_TIMEOUT * TICK_MS;
/** With the freeze itself, the leader gets five times as long as this node's flush took (E11). */
const HOLD_FACTOR = 4;
const MAX_HOLD_MS = 12_000;
/**
 * The first heartbeat may have waited in the socket. By the third, the leader has completed a round
 * with this node's reply.
 */
const RECOVERY_HEARTBEATS = 3;
/** Heartbeats that arrive closer together than this have waited in the socket, and count once. */
const BURST_MS = 50;

interface Hold {
  readonly leader: number;
  readonly untilMs: number;
  heardCount: number;
  heardAtMs: number;
}

export interface BlockedFlushOptions {
  readonly consensus: Pick<Consensus, 'getCurrentLeader'>;
  readonly connected: ReadonlySet<number>;
  readonly clock: Clock;
}

export class BlockedFlush {
  readonly #options: BlockedFlushOptions;
  #hold: Hold | undefined;

  constructor(options: BlockedFlushOptions) {
    this.#options = options;
  }

  /** Reports a flush that began at `startedAtMs`, and has completed on the event loop. */
  completed(startedAtMs: number): void {
    const nowMs = this.#options.clock.nowMs();
    const tookMs = nowMs - startedAtMs;
    if (tookMs < MIN_BLOCKED_MS) return;
    const leader = this.#options.consensus.getCurrentLeader()?.pid;
    if (leader === undefined) return;
    const untilMs = nowMs + Math.min(HOLD_FACTOR * tookMs, MAX_HOLD_MS);
    this.#hold = { leader, untilMs, heardCount: 0, heardAtMs: -Infinity };
  }

  heartbeatFrom(pid: number): void {
    const hold = this.#hold;
    if (hold?.leader !== pid) return;
    const nowMs = this.#options.clock.nowMs();
    if (nowMs - hold.heardAtMs >= BURST_MS) hold.heardCount += 1;
    hold.heardAtMs = nowMs;
  }

  /** Returns whether the protocol may see this tick. A leader never holds its own clock. */
  onTick(): boolean {
    if (this.#hold === undefined) return true;
    const { consensus, connected, clock } = this.#options;
    const { leader, untilMs, heardCount } = this.#hold;
    const isFollowing = connected.has(leader) && consensus.getCurrentLeader()?.pid === leader;
    if (isFollowing && heardCount < RECOVERY_HEARTBEATS && clock.nowMs() < untilMs) return false;
    this.#hold = undefined;
    return true;
  }
}
