/**
 * Transfers the leadership: chooses a follower, waits for it, and reports the outcome (E8).
 *
 * The protocol tells one follower to take over. There is no acknowledgement other than the takeover
 * itself, so followers are asked one by one, by priority and then longest log first, until another
 * leader is known or the time is up. This node keeps serving until then, so a failed hand-over costs
 * nothing.
 */

import { HAND_OVER_ATTEMPT_MS } from '../../../base/limits.ts';
import type { Consensus } from '../ports/consensus.ts';
import type { Refusal } from './request.ts';

export interface HandOverRequest {
  /** The node that should lead, or 0 for the best one that can take over. */
  readonly to: number;
  readonly timeoutMs: number;
}

export type HandOverOutcome =
  | { readonly kind: 'handedOver'; readonly leader: number }
  | { readonly kind: 'refused'; readonly refusal: Refusal };

export type OnHandOver = (outcome: HandOverOutcome) => void;

export interface HandOverOptions {
  readonly pid: number;
  readonly consensus: Pick<
    Consensus,
    'getConfiguration' | 'getCurrentLeader' | 'handOver' | 'status'
  >;
  /** Peers with an open connection. */
  readonly connected: ReadonlySet<number>;
  readonly roundTripMs: () => number;
  /** The priority of a follower that is in step, and 0 for any other (E18). */
  readonly rankOf: (pid: number) => number;
}

interface Task {
  readonly to: number;
  readonly deadlineAtMs: number;
  readonly done: OnHandOver;
  /** The follower that is currently being asked, or 0 for none. */
  asked: number;
  attemptEndsAtMs: number;
  readonly tried: Set<number>;
}

export class HandOver {
  readonly #options: HandOverOptions;
  #task: Task | undefined;

  constructor(options: HandOverOptions) {
    this.#options = options;
  }

  get isUnderWay(): boolean {
    return this.#task !== undefined;
  }

  begin({ to, timeoutMs }: HandOverRequest, nowMs: number, done: OnHandOver): void {
    const refusal = this.#refusal(to);
    if (refusal !== undefined) {
      done({ kind: 'refused', refusal });
      return;
    }
    if (to === this.#options.pid) {
      done({ kind: 'handedOver', leader: to });
      return;
    }
    const deadlineAtMs = nowMs + timeoutMs;
    this.#task = { to, deadlineAtMs, done, asked: 0, attemptEndsAtMs: 0, tried: new Set() };
    this.poll(nowMs);
  }

  /** Cancels the hand-over. A follower that was already asked may still take over. */
  end(refusal: Refusal): void {
    this.#finish({ kind: 'refused', refusal });
  }

  /**
   * Checks whether another node has taken over or the next should be asked. Called in every turn of
   * the event loop.
   */
  poll(nowMs: number): void {
    const task = this.#task;
    if (task === undefined) return;
    const leader = this.#options.consensus.getCurrentLeader();
    if (leader !== undefined && leader.pid !== this.#options.pid) {
      this.#finish(outcomeUnder(leader.pid, task.to));
    } else if (nowMs >= task.deadlineAtMs) {
      const who = task.to === 0 ? 'no other node has' : `node ${task.to} has not`;
      this.#finish(notHandedOver(`${who} taken over in time`, leader?.pid ?? 0));
    } else if (leader !== undefined) this.#ask(task, nowMs);
  }

  #ask(task: Task, nowMs: number): void {
    const { connected, consensus } = this.#options;
    if (connected.has(task.asked) && nowMs < task.attemptEndsAtMs) return;
    task.asked = 0;
    const wanted = task.to === 0 ? this.#peers() : [task.to];
    const reachable = wanted.filter((pid) => connected.has(pid));
    if (reachable.length === 0) {
      const who = task.to === 0 ? 'any other node' : `node ${task.to}`;
      this.#finish(notHandedOver(`the leader has no link to ${who}`, this.#options.pid));
      return;
    }
    if (reachable.every((pid) => task.tried.has(pid))) task.tried.clear();
    for (const pid of this.#bestFirst(reachable)) {
      if (task.tried.has(pid) || !consensus.handOver(pid)) continue;
      task.tried.add(pid);
      task.asked = pid;
      // Asking a second follower before the first one's Prepare is back would make both take over.
      task.attemptEndsAtMs = nowMs + HAND_OVER_ATTEMPT_MS + 2 * this.#options.roundTripMs();
      return;
    }
  }

  #peers(): readonly number[] {
    const { pid, consensus } = this.#options;
    return consensus.getConfiguration()?.members.filter((member) => member !== pid) ?? [];
  }

  #bestFirst(pids: readonly number[]): readonly number[] {
    const { consensus, rankOf } = this.#options;
    const lengths = new Map(consensus.status().peers.map((peer) => [peer.pid, peer.acceptedIdx]));
    const lengthOf = (pid: number): number => lengths.get(pid) ?? -1;
    return [...pids].sort((a, b) => rankOf(b) - rankOf(a) || lengthOf(b) - lengthOf(a));
  }

  #refusal(to: number): Refusal | undefined {
    const { pid, consensus } = this.#options;
    const leader = consensus.getCurrentLeader()?.pid ?? 0;
    if (leader !== pid) {
      const message = leader === 0 ? 'no leader is known' : `node ${leader} leads`;
      return { code: 'OMNIKV_NOT_LEADER', message, leader };
    }
    // Only the leader checks the target, because a follower may not know the latest members yet.
    if (to !== 0 && to !== pid && !this.#peers().includes(to)) {
      return { code: 'OMNIKV_UNKNOWN_NODE', message: `node ${to} is not a member`, leader };
    }
    if (this.#task === undefined) return undefined;
    return { code: 'OMNIKV_OVERLOADED', message: 'a hand-over is under way', leader };
  }

  #finish(outcome: HandOverOutcome): void {
    const task = this.#task;
    this.#task = undefined;
    task?.done(outcome);
  }
}

/**
 * The new leader need not be the node that was asked last: an earlier one may have reacted late, or
 * an election may have come first.
 */
function outcomeUnder(leader: number, to: number): HandOverOutcome {
  if (to === 0 || to === leader) return { kind: 'handedOver', leader };
  return notHandedOver(`node ${leader} leads now`, leader);
}

function notHandedOver(message: string, leader: number): HandOverOutcome {
  return { kind: 'refused', refusal: { code: 'OMNIKV_NOT_HANDED_OVER', message, leader } };
}
