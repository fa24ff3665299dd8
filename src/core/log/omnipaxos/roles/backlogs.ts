/**
 * Tells a peer whose heartbeats wait behind data from one that has failed (E15).
 *
 * Heartbeats share a FIFO connection with entries and snapshots, and one entry can occupy a slow link
 * for many rounds. An election would not help, because the next leader must send the same entry.
 */

import type { Pid } from '../model/ballot.ts';

/** A transfer that has lasted for some rounds may pause for this many, as TCP does after a loss. */
const MAX_PAUSE_ROUNDS = 3;
/**
 * If a peer's own heartbeats arrive in more rounds than this, but its replies do not, the cause is
 * a long or one-way link and not a backlog.
 */
const MAX_HEARD_ROUNDS = 4;

/** What has happened on a link since the last round in which its peer replied in time. */
interface Link {
  /** Whether data, and a heartbeat of the peer, have arrived in the current round. */
  hasMoved: boolean;
  wasHeard: boolean;
  heardRounds: number;
  /** The rounds without data that are still excused. The first round with data earns none. */
  pauseRounds: number;
}

export class Backlogs {
  readonly #links = new Map<Pid, Link>();

  /** See `OmniPaxos.noteTransfer`. */
  noteTransfer(pid: Pid, isCertain: boolean): boolean {
    const link = this.#links.get(pid) ?? {
      hasMoved: false,
      wasHeard: false,
      heardRounds: 0,
      pauseRounds: -1,
    };
    this.#links.set(pid, link);
    if (isCertain) link.heardRounds = 0;
    link.hasMoved = link.heardRounds <= MAX_HEARD_ROUNDS;
    return link.hasMoved;
  }

  noteHeartbeat(pid: Pid): void {
    const link = this.#links.get(pid);
    if (link !== undefined) link.wasHeard = true;
  }

  /** Whether data explains why a message to or from this peer has not arrived yet. */
  has(pid: Pid): boolean {
    const link = this.#links.get(pid);
    return link !== undefined && (link.hasMoved || link.pauseRounds > 0);
  }

  endRound(replied: Iterable<Pid>): void {
    for (const pid of replied) this.forget(pid);
    for (const link of this.#links.values()) {
      const pauseRounds = link.pauseRounds + (link.hasMoved ? 1 : -1);
      link.pauseRounds = Math.max(-1, Math.min(pauseRounds, MAX_PAUSE_ROUNDS));
      if (link.wasHeard) link.heardRounds += 1;
      link.hasMoved = link.wasHeard = false;
    }
  }

  forget(pid: Pid): void {
    this.#links.delete(pid);
  }
}
