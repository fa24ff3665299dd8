/**
 * The sessions of one client handle. A session numbers its writes, so that the cluster executes
 * each at most once. Each session has at most one request in flight, and further calls wait in a
 * queue (K8).
 *
 * The most recently used session is reused first, so that a quiet client keeps few sessions alive.
 * An unusable session is dropped, and a new one is created on demand.
 */

import { assert } from '../../base/assert.ts';
import { Session } from './session.ts';

/** A call that needs a session. */
export interface SessionUser {
  /** True once the call has ended. The pool skips a queued call that has ended. */
  readonly isEnded: boolean;
  takeSession(session: Session): void;
}

export interface SessionPoolOptions {
  readonly maxSessions: number;
  readonly newNonce: () => Uint8Array;
}

export class SessionPool {
  readonly #options: SessionPoolOptions;
  readonly #free: Session[] = [];
  #count = 0;
  /** A FIFO queue. The entries before `#next` have been served. */
  #waiting: SessionUser[] = [];
  #next = 0;
  #isServing = false;
  #mayHoldEnded = false;

  constructor(options: SessionPoolOptions) {
    assert(options.maxSessions >= 1, 'a pool has at least one session');
    this.#options = options;
  }

  get count(): number {
    return this.#count;
  }

  /** Includes queued calls that have ended, until they reach the front or `dropEnded` runs. */
  get waitingCount(): number {
    return this.#waiting.length - this.#next;
  }

  /** Gives `user` a session, at once or when it reaches the front of the queue. */
  request(user: SessionUser): void {
    const session = this.waitingCount === 0 ? this.#acquire() : undefined;
    if (session === undefined) this.#waiting.push(user);
    else user.takeSession(session);
  }

  /** Records that a call has ended without a session, so it may still be in the queue. */
  noteEnded(): void {
    this.#mayHoldEnded = true;
  }

  /** Removes the calls that have ended from the queue. */
  dropEnded(): void {
    if (!this.#mayHoldEnded) return;
    this.#mayHoldEnded = false;
    this.#waiting = this.#waiting.filter((user, at) => at >= this.#next && !user.isEnded);
    this.#next = 0;
  }

  release(session: Session): void {
    this.#putBack(session);
    // If no node is reachable, each call releases its session as soon as it gets it. Serve the
    // queue in one loop, because recursion could overflow the stack.
    if (this.#isServing) return;
    this.#isServing = true;
    try {
      while (this.#serveNext());
    } finally {
      // Otherwise one call that throws would leave all other calls waiting.
      this.#isServing = false;
    }
  }

  /** Replaces a session that is no longer usable. */
  replace(session: Session): Session {
    assert(!session.isUsable, 'only a spent session is replaced');
    this.#putBack(session);
    const other = this.#acquire();
    assert(other !== undefined, 'a spent session leaves room for another');
    return other;
  }

  /** Serves the first queued call. Returns false if there is none, or if no session is free. */
  #serveNext(): boolean {
    const user = this.#waiting[this.#next];
    if (user === undefined) return false;
    const free = user.isEnded ? undefined : this.#acquire();
    if (!user.isEnded && free === undefined) return false;
    this.#next += 1;
    this.#trimServed();
    if (free !== undefined) user.takeSession(free);
    return true;
  }

  #acquire(): Session | undefined {
    const free = this.#free.pop();
    if (free !== undefined) return free;
    if (this.#count >= this.#options.maxSessions) return undefined;
    this.#count += 1;
    return new Session(this.#options.newNonce());
  }

  #putBack(session: Session): void {
    if (session.isUsable) this.#free.push(session);
    else this.#count -= 1;
  }

  #trimServed(): void {
    if (this.#next < 1_024 && this.#next < this.#waiting.length) return;
    this.#waiting = this.#waiting.slice(this.#next);
    this.#next = 0;
  }
}
