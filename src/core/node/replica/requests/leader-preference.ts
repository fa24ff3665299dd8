/**
 * Returns the leadership to the node that the operator prefers (E16 to E19).
 *
 * An election uses priorities only to break ties. Afterwards the leader watches the heartbeat
 * replies, which carry each node's priority, and starts an ordinary hand-over (E8). Nothing here
 * affects safety, and a cluster without priorities keeps no state here.
 */

import { HAND_OVER_ROUND_TRIPS, HAND_OVER_TIMEOUT_MS } from '../../../base/limits.ts';
import type { Logger } from '../../../base/platform/ports/index.ts';
import { ballotsEqual, type Ballot } from '../../../log/omnipaxos/model/ballot.ts';
import type { HeartbeatReply } from '../../../log/omnipaxos/model/messages.ts';
import type { PreferredLeader } from '../../../store/wire/node-status.ts';
import type { Consensus } from '../ports/consensus.ts';
import type { HandOver } from './hand-over.ts';
import { ReturnWait, type ReturnTiming } from './return-wait.ts';

/** A follower stays in step if a single heartbeat or reply is lost. */
const MAX_ROUND_GAP = 2;

export interface LeaderPreferenceOptions {
  readonly pid: number;
  /** Undefined if priorities only break ties. */
  readonly timing: ReturnTiming | undefined;
  readonly consensus: Pick<Consensus, 'getDecidedIdx' | 'getPromise' | 'status'>;
  readonly handOver: Pick<HandOver, 'begin' | 'isUnderWay'>;
  /** The entries that the state machine holds. A snapshot that is still loading does not count. */
  readonly appliedIdx: () => number;
  readonly roundTripMs: () => number;
  readonly nowMs: () => number;
  readonly logger: Logger;
}

interface Peer {
  readonly wait: ReturnWait;
  priority: number;
  /** The round of the peer's latest reply, and what this node had decided when it arrived. */
  last: { readonly round: number; readonly decidedIdx: number } | undefined;
  /** Undefined unless this node leads, and the peer is in step with it. */
  inStepSinceMs: number | undefined;
  /** Whether the peer ignored the latest request to take over. */
  hasDeclined: boolean;
}

export class LeaderPreference {
  readonly #options: LeaderPreferenceOptions;
  /** The peers whose priority is above 0. */
  readonly #peers = new Map<number, Peer>();
  #isPinned = false;
  /** What the leader had decided at its last two heartbeats. */
  #announcedIdxs: readonly [number, number] = [0, 0];

  constructor(options: LeaderPreferenceOptions) {
    this.#options = options;
  }

  /** The answering peer with the highest priority above this leader's, if there is one. */
  get preferred(): PreferredLeader | undefined {
    if (this.#peers.size === 0) return undefined;
    const { isServing, election, peers } = this.#options.consensus.status();
    const answering = peers.filter(({ lastReply }) => lastReply !== undefined);
    const [pid, peer] =
      [...this.#peers]
        .filter(([each]) => answering.some((other) => other.pid === each))
        .sort(([, a], [, b]) => b.priority - a.priority)[0] ?? [];
    if (pid === undefined || peer === undefined) return undefined;
    if (!isServing || peer.priority <= election.ballot.priority) return undefined;
    const leftMs = Math.max(0, Math.round(this.#dueAtMs(peer) - this.#options.nowMs()));
    const state = this.#stateOf(peer);
    return { pid, state, waitMs: peer.wait.waitMs, leftMs: state === 'waiting' ? leftMs : null };
  }

  /** The peer's priority if it is in step, and otherwise 0. A higher rank is asked first (E18). */
  rankOf(pid: number): number {
    const peer = this.#peers.get(pid);
    return peer?.inStepSinceMs === undefined ? 0 : peer.priority;
  }

  /**
   * Whether this node should ignore a hand-over from the leader of `ballot`. The leader sees only
   * the log of a preferred node, which could serve nothing until it has also applied that log (E16).
   */
  isTooEarlyToLead(ballot: Ballot): boolean {
    const { timing, consensus, appliedIdx } = this.#options;
    if (timing === undefined || appliedIdx() >= this.#announcedIdxs[0]) return false;
    return consensus.status().election.ballot.priority > ballot.priority;
  }

  /** Keeps the leadership at this node until it loses it, as `leader move` asks (E19). */
  pin(): void {
    this.#isPinned = true;
    for (const peer of this.#peers.values()) peer.wait.excuse();
  }

  leaderKnown(ballot: Ballot): void {
    if (ballot.pid !== this.#options.pid) this.#isPinned = false;
    for (const pid of this.#peers.keys()) this.forgetProgress(pid);
  }

  leaderAnnounced(decidedIdx: number): void {
    this.#announcedIdxs = [this.#announcedIdxs[1], decidedIdx];
  }

  /** Starts the peer's wait again, because its link or the leader has changed. */
  forgetProgress(pid: number): void {
    const peer = this.#peers.get(pid);
    if (peer === undefined) return;
    peer.last = undefined;
    peer.inStepSinceMs = undefined;
    peer.hasDeclined = false;
  }

  onReply(from: number, reply: HeartbeatReply): void {
    const { timing, consensus } = this.#options;
    const { priority } = reply.ballot;
    if (timing === undefined || priority === 0) {
      this.#peers.delete(from);
      return;
    }
    const peer = this.#peers.get(from) ?? newPeer(timing);
    this.#peers.set(from, peer);
    const nowMs = this.#options.nowMs();
    peer.priority = priority;
    peer.wait.onReply(reply.ballot, consensus.getPromise(), nowMs);
    this.#trackStep(peer, reply, nowMs);
    if (nowMs >= this.#dueAtMs(peer)) this.#handOverTo(from, peer, nowMs);
  }

  /** A follower is in step if it has on disk what was decided when its previous reply arrived. */
  #trackStep(peer: Peer, { heartbeatRound, accepted, isHappy }: HeartbeatReply, nowMs: number) {
    const { pid, consensus } = this.#options;
    const current = { round: heartbeatRound, decidedIdx: consensus.getDecidedIdx() };
    const last = peer.last ?? current;
    const promise = consensus.getPromise();
    const isInStep =
      promise.pid === pid &&
      isHappy &&
      accepted !== undefined &&
      ballotsEqual(accepted.ballot, promise) &&
      accepted.acceptedIdx >= last.decidedIdx &&
      heartbeatRound - last.round <= MAX_ROUND_GAP;
    peer.inStepSinceMs = isInStep ? (peer.inStepSinceMs ?? nowMs) : undefined;
    peer.last = current;
  }

  /** A second choice waits longer while a better one is in step, so that the leader moves once. */
  #dueAtMs({ inStepSinceMs = Infinity, priority, wait }: Peer): number {
    const hasBetter = [...this.#peers.keys()].some((pid) => this.rankOf(pid) > priority);
    return inStepSinceMs + wait.waitMs + (hasBetter ? (this.#options.timing?.firstWaitMs ?? 0) : 0);
  }

  #stateOf(peer: Peer): PreferredLeader['state'] {
    if (this.#isPinned) return 'overridden';
    if (peer.hasDeclined) return 'declined';
    return peer.inStepSinceMs === undefined ? 'behind' : 'waiting';
  }

  #handOverTo(to: number, peer: Peer, nowMs: number): void {
    const { consensus, handOver, roundTripMs, logger } = this.#options;
    if (this.#isPinned || handOver.isUnderWay) return;
    // A leader does not serve while a membership change is pending.
    const { isServing, election } = consensus.status();
    if (!isServing || peer.priority <= election.ballot.priority) return;
    const { priority, wait, hasDeclined } = peer;
    if (!hasDeclined) logger.info('leader-returning', { to, priority, waitMs: wait.waitMs });
    const timeoutMs = HAND_OVER_TIMEOUT_MS + HAND_OVER_ROUND_TRIPS * roundTripMs();
    handOver.begin({ to, timeoutMs }, nowMs, ({ kind }) => {
      peer.inStepSinceMs = undefined;
      peer.hasDeclined = kind === 'refused';
    });
  }
}

function newPeer(timing: ReturnTiming): Peer {
  const wait = new ReturnWait(timing);
  return { wait, priority: 0, last: undefined, inStepSinceMs: undefined, hasDeclined: false };
}
