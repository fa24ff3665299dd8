/**
 * The users that are connected to one gateway. The leader verifies their passwords and checks their
 * rights, so the gateway only has to notice that one was revoked, and close its connections.
 */

import { createHash } from 'node:crypto';

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { OmnikvError } from '../../../../core/base/errors.ts';
import { lastAnswerOf, RejectionError } from '../../engine/batch/answers.ts';
import { HIDDEN } from '../../engine/batch/hidden-commands.ts';
import { CommandError } from '../../engine/model/errors.ts';
import { checkName } from '../../../../core/store/kv/model/access.ts';
import {
  ALL_NAMES,
  covers,
  coversAll,
  splitPrefixes,
  type Prefixes,
} from '../../../../core/store/kv/model/prefixes.ts';
import { REDIS_USER_CHECK_MS } from '../../../../core/base/limits.ts';
import type { Scheduler, Timer } from '../../../../core/base/platform/ports/index.ts';
import type { Caller } from '../model/connection.ts';
import { optionalValue } from '../requests/optional.ts';
import { commandUnit, copyOf, GATEWAY } from '../model/units.ts';
import type { Batcher } from '../requests/batcher.ts';
import { isUnavailable } from '../requests/failures.ts';

export interface ConnectedUser {
  readonly serial: number;
  readonly name: ByteString;
  /** The only database that the user may use, or undefined for all. */
  readonly db: number | undefined;
  /** Whether the user is limited to a prefix or a database. */
  readonly isConfined: boolean;
  /** Unless the user may use all names, these are unknown until `Users.readPrefixes` has fetched them. */
  prefixes: Prefixes | undefined;
}

/** Whether a client may use the key or channel. Without a login it has all rights. */
export function mayUse(login: ConnectedUser | undefined, name: ByteString): boolean {
  return login === undefined || (login.prefixes !== undefined && covers(login.prefixes, name));
}

/** Whether a client may learn that the key has changed (G34). */
export function mayWatch(login: ConnectedUser | undefined, db: number, key: ByteString): boolean {
  return mayUse(login, key) && (login?.db ?? db) === db;
}

interface PrefixReader extends Caller {
  readonly login: ConnectedUser | undefined;
  readonly isEnding: boolean;
  abort(): void;
}

interface UserConnection {
  abort(reason: string): void;
}

interface Entry {
  readonly connections: Set<UserConnection>;
  hasSubscribed: boolean;
}

/** Clients take this code for a failed connection, and try again or ask the next Sentinel. */
const NO_QUORUM = 'LOADING omnikv cannot verify the password, because it has no quorum';

/**
 * The leader waits a second for the hash of a chosen password, and then answers `LOADING`. The gateway
 * asks again, because a client such as ioredis fails its queued commands when a login fails.
 */
const MAX_LOGIN_ATTEMPTS = 5;

export class Users {
  readonly #scheduler: Scheduler;
  readonly #batcher: Batcher;
  readonly #entries = new Map<number, Entry>();
  #timer: Timer | undefined;
  /** Whether the gateway's credential covers every key and channel. It never changes. */
  #ownScope: 'unknown' | 'asked' | 'all' | 'some' = 'unknown';

  constructor(scheduler: Scheduler, batcher: Batcher) {
    this.#scheduler = scheduler;
    this.#batcher = batcher;
  }

  /** Resolves to undefined if the name or the password is wrong. The leader gets only a hash. */
  async verify(name: ByteString, password: ByteString): Promise<ConnectedUser | undefined> {
    if (checkName(name) !== undefined) return undefined;
    const hash = createHash('sha256').update(password, 'latin1').digest('hex');
    try {
      const login = await this.#logIn(name, hash);
      if (login === null) return undefined;
      const db = login.db < 0 ? undefined : login.db;
      const isConfined = db !== undefined || login.prefixLength > 0;
      const prefixes = login.prefixLength === 0 ? ALL_NAMES : undefined;
      return { serial: login.serial, name: copyOf(name), db, isConfined, prefixes };
    } catch (error) {
      if (!(error instanceof OmnikvError)) throw error;
      throw isUnavailable(error) ? new CommandError(NO_QUORUM) : error;
    }
  }

  /** Returns the prefixes that limit the client, and stores them in its login. */
  async readPrefixes(client: PrefixReader): Promise<Prefixes> {
    const { login } = client;
    if (login?.prefixes !== undefined) return login.prefixes;
    const unit = commandUnit(HIDDEN.checkTopics.encode(['channel']), client);
    const { result } = await this.#batcher.readFor(unit, client);
    const answered = HIDDEN.checkTopics.decode(lastAnswerOf(result));
    const prefixes = splitPrefixes(copyOf(answered));
    if (login !== undefined) login.prefixes = prefixes;
    return prefixes;
  }

  /** Whether the leader is known to allow this client every key and channel. */
  mayUseAllNames({ user }: Caller): boolean {
    return user === GATEWAY.user && this.#ownScope === 'all';
  }

  /** Takes the prefixes that the leader has named for a client, if it has. */
  notePrefixes({ user }: Caller, joined: ByteString | undefined): void {
    if (user !== GATEWAY.user || joined === undefined) return;
    this.#ownScope = coversAll(splitPrefixes(joined)) ? 'all' : 'some';
  }

  /** Asks the leader in the background, so that a later `mayUseAllNames` knows the answer. */
  learnPrefixes({ user }: Caller): void {
    if (user !== GATEWAY.user || this.#ownScope !== 'unknown') return;
    this.#ownScope = 'asked';
    const unit = commandUnit(HIDDEN.checkTopics.encode(['channel']), GATEWAY);
    void optionalValue(HIDDEN.checkTopics, this.#batcher.execute(unit, true)).then((joined) => {
      if (this.#ownScope === 'asked') this.#ownScope = 'unknown';
      this.notePrefixes(GATEWAY, joined);
    });
  }

  add(serial: number, connection: UserConnection): void {
    const entry = this.#entries.get(serial) ?? { connections: new Set(), hasSubscribed: false };
    entry.connections.add(connection);
    this.#entries.set(serial, entry);
    this.#checkLater();
  }

  remove(serial: number, connection: UserConnection): void {
    const entry = this.#entries.get(serial);
    entry?.connections.delete(connection);
    if (entry?.connections.size === 0) this.#entries.delete(serial);
  }

  noteSubscriber(serial: number): void {
    const entry = this.#entries.get(serial);
    if (entry !== undefined) entry.hasSubscribed = true;
  }

  /**
   * Resolves when the subscribers whose users were revoked before this call are disconnected. Returns
   * undefined if no user has subscribed.
   */
  checkSubscribers(): Promise<unknown> | undefined {
    const subscribed = [...this.#entries].filter(([, { hasSubscribed }]) => hasSubscribed);
    if (subscribed.length === 0) return undefined;
    return Promise.all(subscribed.map(([serial]) => this.#check(serial)));
  }

  /** The connections must have closed. */
  close(): void {
    this.#timer?.cancel();
  }

  async #logIn(name: ByteString, hash: ByteString) {
    const unit = commandUnit(HIDDEN.logIn.encode([name, hash]), GATEWAY);
    for (let attempt = 1; ; attempt++) {
      const answer = lastAnswerOf((await this.#batcher.execute(unit, true)).result);
      const isPending = answer instanceof RejectionError && answer.code === 'LOADING';
      if (!isPending || attempt === MAX_LOGIN_ATTEMPTS) return HIDDEN.logIn.decode(answer);
    }
  }

  #checkLater(): void {
    if (this.#entries.size === 0) return;
    this.#timer ??= this.#scheduler.after(REDIS_USER_CHECK_MS, () => {
      void Promise.all([...this.#entries.keys()].map((serial) => this.#check(serial))).then(() => {
        this.#timer = undefined;
        this.#checkLater();
      });
    });
  }

  /** Asks the leader until it answers, or until the user has no connection. */
  async #check(serial: number): Promise<void> {
    const unit = { ...commandUnit(['ping'], { ...GATEWAY, user: serial }), isUnlisted: true };
    while (this.#entries.has(serial)) {
      try {
        const { result } = await this.#batcher.execute(unit, true);
        if (result.kind === 'discarded') this.#disconnect(serial);
        return;
      } catch (error) {
        if (!(error instanceof OmnikvError)) throw error;
        if (error.code === 'OMNIKV_NOT_ALLOWED') this.#disconnect(serial);
        else await new Promise<void>((done) => this.#scheduler.after(REDIS_USER_CHECK_MS, done));
      }
    }
  }

  #disconnect(serial: number): void {
    const entry = this.#entries.get(serial);
    this.#entries.delete(serial);
    for (const connection of entry?.connections ?? []) connection.abort('the user was revoked');
  }
}
