/**
 * Tells whether this node keeps up with its peers, from the decided indices in their heartbeats.
 *
 * Under load a healthy follower is always a little behind. It therefore counts as caught up if it
 * has applied what each peer had decided two heartbeats ago.
 */

const KEPT_HEARTBEATS = 3;

export class PeerProgress {
  /** The decided indices in each peer's last heartbeats, oldest first. */
  readonly #heard = new Map<number, number[]>();

  heard(pid: number, decidedIdx: number): void {
    const earlier = this.#heard.get(pid) ?? [];
    this.#heard.set(pid, [...earlier, decidedIdx].slice(-KEPT_HEARTBEATS));
  }

  /** False until a peer has been heard. */
  isReachedBy(appliedIdx: number): boolean {
    const heard = [...this.#heard.values()];
    return heard.length > 0 && heard.every(([oldest = 0]) => appliedIdx >= oldest);
  }
}
