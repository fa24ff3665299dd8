import type { Refusal } from './outcome.ts';

/** Nodes that are down or in an election get this long to come back and answer. */
const GRACE_MS = 2_000;

/**
 * Searches for a node that can serve a long poll (a watch or a lock waiter) that another node has
 * rejected. Nodes differ in how many past changes they keep (W5) and, during an upgrade, in their
 * version.
 */
export class NodeSearch {
  readonly refusal: Refusal;
  readonly #rejecting = new Set<number>();
  readonly #askedThisRound = new Set<number>();
  readonly #endsAtMs: number;

  /** The call ends with `refusal` if no node serves it. */
  constructor(refusal: Refusal, nowMs: number) {
    this.refusal = refusal;
    this.#endsAtMs = nowMs + GRACE_MS;
  }

  rejectedBy(pid: number): void {
    this.#rejecting.add(pid);
  }

  /** The node to ask now, `later` between two rounds, or `none` when the search has failed. */
  next(pids: readonly number[], nowMs: number): number | 'later' | 'none' {
    const candidates = pids.filter((pid) => !this.#rejecting.has(pid));
    const pid = candidates.find((candidate) => !this.#askedThisRound.has(candidate));
    if (pid !== undefined) {
      this.#askedThisRound.add(pid);
      return pid;
    }
    this.#askedThisRound.clear();
    return candidates.length === 0 || nowMs >= this.#endsAtMs ? 'none' : 'later';
  }
}
