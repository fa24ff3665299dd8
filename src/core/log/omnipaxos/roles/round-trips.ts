/**
 * Measures the round trip to each peer with heartbeats, so that timeouts can allow for it (E9).
 *
 * Only the latest reply of a peer counts. A link that becomes longer is then noticed within one
 * round trip, and a peer that answers a backlog of heartbeats after a pause does not look distant.
 */

import type { Pid } from '../model/ballot.ts';
import type { Members } from '../model/members.ts';

/**
 * The longest round trip that counts as distance, as a multiple of the election timeout: 450 ms by
 * default. A peer that takes longer is considered overloaded or faulty.
 */
export const MAX_DISTANCE = 1.5;
/** The longest round trip that is waited for if no quorum is faster: 1.2 s by default. */
const MAX_NEEDED = 4;

export function maxDistanceTicks(electionTickTimeout: number): number {
  return Math.floor(MAX_DISTANCE * electionTickTimeout);
}

interface Reply {
  readonly tookTicks: number;
  readonly atTick: number;
}

export class RoundTrips {
  readonly #electionTickTimeout: number;
  readonly #replies = new Map<Pid, Reply>();
  #nowTick = 0;

  constructor(electionTickTimeout: number) {
    this.#electionTickTimeout = electionTickTimeout;
  }

  get nowTick(): number {
    return this.#nowTick;
  }

  tick(): void {
    this.#nowTick += 1;
  }

  replied(pid: Pid, sentAtTick: number): void {
    this.#replies.set(pid, { tookTicks: this.#nowTick - sentAtTick, atTick: this.#nowTick });
  }

  forget(pid: Pid): void {
    this.#replies.delete(pid);
  }

  /** The last measured round trip to a peer, or undefined if there is none. */
  ticksTo(pid: Pid): number | undefined {
    return this.#replies.get(pid)?.tookTicks;
  }

  /**
   * The round trip that timeouts must allow for: the longest one to a peer that has replied within
   * `withinTicks`. A peer beyond the limit on distance counts only if a quorum needs it, so that
   * one struggling server does not slow down the failover of the others. The result is at most
   * `MAX_NEEDED` election timeouts.
   */
  longestTicks(members: Members, withinTicks: number): number {
    const ascending = members.peers
      .flatMap((pid) => this.#replies.get(pid) ?? [])
      .filter(({ atTick }) => this.#nowTick - atTick <= withinTicks)
      .map(({ tookTicks }) => tookTicks)
      .sort((a, b) => a - b);
    const neededCount = Math.max(members.prepareSize, members.acceptSize) - 1;
    const maxTicks = maxDistanceTicks(this.#electionTickTimeout);
    const longest = ascending.findLast((ticks, at) => ticks <= maxTicks || at < neededCount) ?? 0;
    return Math.min(longest, MAX_NEEDED * this.#electionTickTimeout);
  }
}
