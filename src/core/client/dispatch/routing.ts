/**
 * Chooses the node for the next attempt (C6): the known leader, else the node that served the last
 * request, else each node in turn. This module is pure: the time and the randomness are passed in.
 *
 * A leader hint does not override the backoff. An unreachable node is not tried again until its
 * backoff has passed, even if other nodes name it as the leader.
 */

import { backoff, jittered } from '../../base/backoff.ts';
import type { OmnikvError } from '../../base/errors.ts';
import type { Random } from '../../base/platform/ports/index.ts';

const CONNECT_BACKOFF_MIN_MS = 20;
/**
 * This is low so that a call to a dead cluster fails soon, after two failed connections per node.
 */
export const CONNECT_BACKOFF_MAX_MS = 250;
const RETRY_BACKOFF_MIN_MS = 5;
const RETRY_BACKOFF_MAX_MS = 80;

interface NodeHealth {
  isOpen: boolean;
  /** The number of consecutive failed connection attempts. */
  failureCount: number;
  lastFailureMs: number;
  previousFailureMs: number;
  retryAtMs: number;
  lastError: OmnikvError | undefined;
}

/** The result when no node is available. Node ids start at 1, and seeds have negative ids. */
export const NO_NODE = 0;

export class Routing {
  #pids: readonly number[] = [];
  readonly #health = new Map<number, NodeHealth>();
  readonly #random: Random;
  #leader = 0;
  #lastServed = 0;
  /**
   * The round-robin position in `pids`. It moves only on failure, so concurrent calls use one node.
   */
  #turn = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  get pids(): readonly number[] {
    return this.#pids;
  }

  setNodes(pids: readonly number[]): void {
    this.#pids = pids;
    this.#turn %= Math.max(1, pids.length);
    for (const pid of pids) {
      if (this.#health.has(pid)) continue;
      this.#health.set(pid, {
        isOpen: false,
        failureCount: 0,
        lastFailureMs: -Infinity,
        previousFailureMs: -Infinity,
        retryAtMs: -Infinity,
        lastError: undefined,
      });
    }
  }

  get leader(): number {
    return this.#leader;
  }

  get nodeCount(): number {
    return this.#counted().length;
  }

  get reachableCount(): number {
    return Math.min(this.#pids.filter((pid) => this.isOpen(pid)).length, this.nodeCount);
  }

  /** A seed leads to one of the members, so seeds are counted only while no member is known. */
  #counted(): readonly number[] {
    const members = this.#pids.filter((pid) => pid > 0);
    return members.length === 0 ? this.#pids : members;
  }

  isOpen(pid: number): boolean {
    return this.#health.get(pid)?.isOpen === true;
  }

  /** Returns the node to try, or `NO_NODE`. The node `avoid` is chosen only as a last resort. */
  choose(nowMs: number, avoid?: number): number {
    if (this.#leader !== avoid && this.#isUsable(this.#leader, nowMs)) return this.#leader;
    if (this.#lastServed !== avoid && this.#isUsable(this.#lastServed, nowMs)) {
      return this.#lastServed;
    }
    const inTurn = [...this.pids.slice(this.#turn), ...this.pids.slice(0, this.#turn)];
    const next = inTurn.find((pid) => pid !== avoid && this.#isUsable(pid, nowMs));
    if (next !== undefined) {
      this.#turn = this.pids.indexOf(next);
      return next;
    }
    return avoid !== undefined && this.#isUsable(avoid, nowMs) ? avoid : NO_NODE;
  }

  /** Like `choose`, but for a call that only node `pid` can serve. */
  chooseOnly(pid: number, nowMs: number): number {
    return this.#isUsable(pid, nowMs) ? pid : NO_NODE;
  }

  /** Returns the earliest time at which the backoff of one of these nodes ends. */
  earliestRetryMs(pids: readonly number[]): number {
    return Math.min(...pids.map((pid) => this.#health.get(pid)?.retryAtMs ?? -Infinity));
  }

  opened(pid: number): void {
    const health = this.#health.get(pid)!;
    health.isOpen = true;
    health.failureCount = 0;
    health.retryAtMs = -Infinity;
    health.lastError = undefined;
  }

  /** Records that a connection was lost or could not be established. */
  closed(pid: number, nowMs: number, cause: OmnikvError): void {
    const health = this.#health.get(pid)!;
    const wasOpen = health.isOpen;
    health.isOpen = false;
    health.lastError = cause;
    this.askOthersFirst(pid);
    if (wasOpen) {
      // Losing an open connection does not predict a failure to reconnect, so retry soon.
      health.retryAtMs = nowMs + jittered(CONNECT_BACKOFF_MIN_MS, this.#random);
      return;
    }
    health.failureCount += 1;
    health.previousFailureMs = health.lastFailureMs;
    health.lastFailureMs = nowMs;
    health.retryAtMs =
      nowMs +
      backoff(
        health.failureCount - 1,
        CONNECT_BACKOFF_MIN_MS,
        CONNECT_BACKOFF_MAX_MS,
        this.#random,
      );
  }

  /**
   * Avoids a node that hangs or is slow to connect, until a backoff passes or its connection opens.
   */
  suspect(pid: number, nowMs: number, forMs: number = CONNECT_BACKOFF_MAX_MS): void {
    this.askOthersFirst(pid);
    this.#health.get(pid)!.retryAtMs = nowMs + forMs;
  }

  /** Records a leader hint. Returns false if that node is backing off or is not in the cluster. */
  learnLeader(pid: number, nowMs: number): boolean {
    if (!this.#pids.includes(pid)) return false;
    this.#leader = pid;
    return this.#isUsable(pid, nowMs);
  }

  /** Records that the node could not serve a call, so that the next call starts elsewhere (C9). */
  askOthersFirst(pid: number): void {
    if (this.#leader === pid) this.#leader = 0;
    if (this.#lastServed === pid) this.#lastServed = 0;
    if (this.pids[this.#turn] === pid) this.#turn = (this.#turn + 1) % this.pids.length;
  }

  /** Records that the node served a request for the leader, either as leader or as a relay (X7). */
  served(pid: number): void {
    this.#lastServed = pid;
  }

  /** Whether two consecutive connections to each of these nodes have failed since `sinceMs`. */
  isHopelessSince(sinceMs: number, pids: readonly number[]): boolean {
    return pids.every((pid) => {
      const health = this.#health.get(pid)!;
      return health.failureCount >= 2 && health.previousFailureMs >= sinceMs;
    });
  }

  /** Whether no connection is open, and one to each node has failed since `sinceMs`. */
  haveAllFailedSince(sinceMs: number): boolean {
    return this.#pids.every((pid) => {
      const { isOpen, lastFailureMs } = this.#health.get(pid)!;
      return !isOpen && lastFailureMs >= sinceMs;
    });
  }

  /** Returns a rejection of this client's certificate, if a majority has sent one since `sinceMs`. */
  rejectionSince(sinceMs: number): OmnikvError | undefined {
    const rejecting = this.#counted().filter((pid) => {
      const { lastError, lastFailureMs } = this.#health.get(pid)!;
      const code = lastError?.code;
      const isRejection = code === 'OMNIKV_CERTIFICATE' || code === 'OMNIKV_NOT_ALLOWED';
      return isRejection && lastFailureMs >= sinceMs;
    });
    return 2 * rejecting.length > this.nodeCount ? this.lastErrorOf(rejecting) : undefined;
  }

  /** Whether so many nodes refuse connections that the rest are not a majority. */
  isMajorityDown(): boolean {
    const up = this.#counted().filter((pid) => (this.#health.get(pid)?.failureCount ?? 0) < 2);
    return 2 * up.length <= this.nodeCount;
  }

  lastErrorOf(pids: readonly number[]): OmnikvError | undefined {
    const errors = pids.map((pid) => this.#health.get(pid)?.lastError);
    const isTelling = (error: OmnikvError | undefined) =>
      error !== undefined && error.code !== 'OMNIKV_UNREACHABLE';
    return errors.find(isTelling) ?? errors.find((error) => error !== undefined);
  }

  /**
   * Returns the backoff before a call's next attempt, with jitter so that retries are spread out.
   */
  retryDelayMs(attemptCount: number): number {
    return backoff(attemptCount, RETRY_BACKOFF_MIN_MS, RETRY_BACKOFF_MAX_MS, this.#random);
  }

  #isUsable(pid: number, nowMs: number): boolean {
    const health = this.#pids.includes(pid) ? this.#health.get(pid) : undefined;
    return health !== undefined && (health.isOpen || health.retryAtMs <= nowMs);
  }
}
