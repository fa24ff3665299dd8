/** Times how long a node has been with or without a leader that has a quorum. */

import type { Clock } from '../../base/platform/ports/index.ts';
import type { OmniPaxosStatus } from '../../log/omnipaxos/omnipaxos.ts';
import type { WithoutQuorum } from '../../store/wire/node-status.ts';

const SAMPLE_INTERVAL_MS = 100;
/** A shorter interruption is not reported, because an election is no fault. */
const MIN_REPORTED_MS = 1_000;

export interface QuorumWatchOptions {
  readonly status: () => Pick<OmniPaxosStatus, 'role' | 'election' | 'peers'>;
  readonly clock: Clock;
  readonly wallMs: () => number;
  /** The longest interruption that still counts as an ordinary election. */
  readonly electionMs: number;
}

export class QuorumWatch {
  readonly #options: QuorumWatchOptions;
  readonly #startedAtMs: number;
  #sampledAtMs = -Infinity;
  /** When the node last had a quorum, and since when it had had one by then. */
  #last: { readonly atMs: number; readonly wallMs: number; readonly sinceMs: number } | undefined;

  constructor(options: QuorumWatchOptions) {
    this.#options = options;
    this.#startedAtMs = options.clock.nowMs();
  }

  onTick(): void {
    if (this.#options.clock.nowMs() - this.#sampledAtMs >= SAMPLE_INTERVAL_MS) this.#sample();
  }

  /** Undefined while the node has a quorum. Otherwise all that it knows may be old (Y18). */
  get withoutQuorum(): WithoutQuorum | undefined {
    const nowMs = this.#sample();
    if (this.#last === undefined)
      return { forMs: Math.round(nowMs - this.#startedAtMs), isSinceStart: true };
    const forMs = Math.round(nowMs - this.#last.atMs);
    return forMs < MIN_REPORTED_MS ? undefined : { forMs, isSinceStart: false };
  }

  /** How long the node has had a quorum, ordinary elections aside. 0 if it has none. */
  get steadyForMs(): number {
    const nowMs = this.#sample();
    return nowMs - (this.#steadySinceMs(nowMs) ?? nowMs);
  }

  #sample(): number {
    const { status, clock, wallMs } = this.#options;
    const nowMs = (this.#sampledAtMs = clock.nowMs());
    const { role, election, peers } = status();
    // A node that reaches the leader only through a peer is still part of a working cluster (X7).
    const hasQuorum =
      (role === 'leader' ? election.hasQuorum : election.isHappy) ||
      peers.some(({ lastReply }) => lastReply?.isHappy === true);
    if (hasQuorum)
      this.#last = { atMs: nowMs, wallMs: wallMs(), sinceMs: this.#steadySinceMs(nowMs) ?? nowMs };
    return nowMs;
  }

  /** The monotonic clock stands still while a host is suspended, so the wall clock counts too. */
  #steadySinceMs(nowMs: number): number | undefined {
    const { wallMs, electionMs } = this.#options;
    if (this.#last === undefined) return undefined;
    const gapMs = Math.max(nowMs - this.#last.atMs, wallMs() - this.#last.wallMs);
    return gapMs <= electionMs ? this.#last.sinceMs : undefined;
  }
}
