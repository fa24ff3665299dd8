/**
 * Verifies chosen passwords, of which the state has a salted scrypt, outside the event loop (N31).
 *
 * One hash is computed at a time, because the disk's writes share the thread pool, and the users take
 * turns. Once a user has logged in, this node knows the right SHA-256, and compares further attempts
 * with that. Guesses then cost nothing, and neither does a pool of connections.
 */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import type { StoredUser } from '../../../core/store/kv/model/access.ts';

/** Resolves to the scrypt of a SHA-256 with a salt. All three are in hex. */
export type Scrypt = (digest: string, salt: string) => Promise<string>;

interface Attempts {
  readonly user: StoredUser;
  right: ByteString | undefined;
  /** The latest wrong digests, so that the logins that wait for them get an answer. */
  readonly wrong: Set<ByteString>;
  /** The digests that are queued or being hashed, oldest first. */
  readonly waiting: Set<ByteString>;
}

const MAX_WAITING_PER_USER = 8;
const MAX_WRONG_PER_USER = 4 * MAX_WAITING_PER_USER;

export class ChosenPasswords {
  /** How often `check` has had no result yet. */
  deferredCount = 0;
  /** How many hashes have ended. A deferred check can have a result only after this has grown. */
  hashCount = 0;
  readonly #scrypt: Scrypt | undefined;
  /** A user keeps its object until it is revoked, or until a snapshot is loaded. */
  readonly #attempts = new WeakMap<StoredUser, Attempts>();
  /** The users that have digests waiting, in the order of their turns. */
  readonly #turns = new Set<Attempts>();

  /** Without `scrypt`, every chosen password counts as wrong. */
  constructor(scrypt: Scrypt | undefined) {
    this.#scrypt = scrypt;
  }

  /** Returns whether `digest` is the SHA-256 of the password, or undefined if that is not known yet. */
  check(user: StoredUser, digest: ByteString): boolean | undefined {
    if (this.#scrypt === undefined || !/^[0-9a-f]{64}$/.test(digest)) return false;
    const attempts = this.#attemptsOf(user);
    if (attempts.right !== undefined) return isSameHash(attempts.right, digest);
    if (attempts.wrong.has(digest)) return false;
    // The digest is copied, because a slice would keep its whole batch in memory.
    if (attempts.waiting.size < MAX_WAITING_PER_USER)
      attempts.waiting.add(digest.split('').join(''));
    const isIdle = this.#turns.size === 0;
    this.#turns.add(attempts);
    if (isIdle) void this.#hashAll(this.#scrypt);
    this.deferredCount += 1;
    return undefined;
  }

  #attemptsOf(user: StoredUser): Attempts {
    return this.#attempts.getOrInsertComputed(user, () => ({
      user,
      right: undefined,
      wrong: new Set(),
      waiting: new Set(),
    }));
  }

  /** The loop also visits the users that are added to the set while it runs. */
  async #hashAll(scrypt: Scrypt): Promise<void> {
    for (const attempts of this.#turns) {
      const { user, waiting, wrong } = attempts;
      const [digest = ''] = waiting;
      // A hash that fails, for lack of memory, says nothing about the password.
      const hash = await scrypt(digest, user.salt!).catch(() => undefined);
      waiting.delete(digest);
      if (hash !== undefined && isSameHash(user.passwordHash, hash)) {
        attempts.right = digest;
        waiting.clear();
      } else if (hash !== undefined) wrong.add(digest);
      if (wrong.size > MAX_WRONG_PER_USER) wrong.delete(wrong.values().next().value!);
      this.hashCount += 1;
      this.#turns.delete(attempts);
      if (waiting.size > 0) this.#turns.add(attempts);
    }
  }
}

/** Examines every digit, so that the duration does not reveal where the first difference is. */
export function isSameHash(expected: string, given: ByteString): boolean {
  let difference = expected.length ^ given.length;
  for (let at = 0; at < expected.length; at++) {
    difference |= expected.charCodeAt(at) ^ given.charCodeAt(at);
  }
  return difference === 0;
}
