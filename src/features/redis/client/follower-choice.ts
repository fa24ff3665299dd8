/**
 * Chooses the followers that confirm a client's reads (confirmed-reads.ts), by a race in the background.
 *
 * The client asks the leader for an ordinary confirmation round, and at the same time asks all followers
 * for their ballots. The first followers that complete an accept quorum are chosen, provided that they beat
 * the leader. Otherwise an ordinary read is at least as fast, and none is chosen. A dead, distant or
 * older follower therefore loses without delaying a read. Only reads start races, so an idle client sends nothing.
 */

import type { Clock } from '../../../core/base/platform/ports/index.ts';
import type { Leadership } from '../../../core/store/wire/client-messages.ts';
import type { Sender } from '../../../core/client/client.ts';

/** The reads between two races. The gap doubles with each race, until a choice has lasted. */
const MIN_GAP = 2;
const MAX_GAP = 256;
/** One late confirmation may be chance, such as a sync of the follower's disk. */
const MAX_LATE_READS = 3;
const QUERY_MS = 2_000;

/** The followers that form an accept quorum together with the leader of `ballot`. */
export class ChosenFollowers {
  readonly ballot: string;
  readonly pids: readonly number[];
  /** How long the leader's round took in the race, as the client saw it. */
  readonly ordinaryReadMs: number;
  isDropped = false;
  #lateCount = 0;

  constructor(ballot: string, pids: readonly number[], ordinaryReadMs: number) {
    this.ballot = ballot;
    this.pids = pids;
    this.ordinaryReadMs = ordinaryReadMs;
  }

  drop(): void {
    this.isDropped = true;
  }

  /** Records for how long the leader's answer has waited for these followers. */
  noteWait(waitedMs: number): void {
    this.#lateCount = waitedMs > this.ordinaryReadMs ? this.#lateCount + 1 : 0;
    if (this.#lateCount >= MAX_LATE_READS) this.drop();
  }
}

export class FollowerChoice {
  readonly #sender: Sender;
  readonly #clock: Clock;
  #leadership: Leadership | undefined;
  #chosen: ChosenFollowers | undefined;
  #isRacing = false;
  #readCount = 0;
  #gap = MIN_GAP;

  constructor(sender: Sender, clock: Clock) {
    this.#sender = sender;
    this.#clock = clock;
  }

  get current(): ChosenFollowers | undefined {
    return this.#chosen?.isDropped === false ? this.#chosen : undefined;
  }

  /** Counts a read that has been answered, and starts a race if one is due. */
  onRead(): void {
    const hasChoice = this.current !== undefined;
    if (this.#isRacing || ++this.#readCount < (hasChoice ? MAX_GAP : this.#gap)) return;
    this.#gap = hasChoice ? MIN_GAP : Math.min(2 * this.#gap, MAX_GAP);
    this.#readCount = 0;
    this.#race();
  }

  #race(): void {
    this.#isRacing = true;
    const startedAtMs = this.#clock.nowMs();
    const answers = new Map<number, string | undefined>();
    askLeader(this.#sender, QUERY_MS, (leadership) => {
      this.#isRacing = false;
      this.#chosen = undefined;
      if (leadership === undefined) return;
      const { ballot, followers, neededCount } = leadership;
      if (ballot !== this.#leadership?.ballot) this.#gap = MIN_GAP;
      this.#leadership = leadership;
      const pids = [...answers.keys()]
        .filter((pid) => followers.includes(pid) && answers.get(pid) === ballot)
        .slice(0, neededCount);
      if (neededCount === 0 || pids.length < neededCount) return;
      this.#chosen = new ChosenFollowers(ballot, pids, this.#clock.nowMs() - startedAtMs);
    });
    for (const pid of this.#leadership?.followers ?? [])
      askFollower(this.#sender, pid, (ballot) => answers.set(pid, ballot));
  }
}

/** Has the leader run a confirmation round. The result is undefined after any failure. */
export function askLeader(
  sender: Sender,
  withinMs: number,
  onResult: (leadership: Leadership | undefined) => void,
): void {
  sender.send(
    { kind: 'confirmLeader' },
    { deadlineMs: Math.min(withinMs, QUERY_MS), isPersistent: false },
    { resolve: ({ leadership }) => onResult(leadership), reject: () => onResult(undefined) },
  );
}

/** Asks exactly this node for the ballot that it follows. The result is undefined after any failure. */
export function askFollower(
  sender: Sender,
  node: number,
  onResult: (ballot: string | undefined) => void,
): void {
  sender.send(
    { kind: 'followedBallot' },
    { node, deadlineMs: QUERY_MS, isPersistent: false },
    { resolve: ({ ballot }) => onResult(ballot), reject: () => onResult(undefined) },
  );
}
