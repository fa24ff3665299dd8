/** The tracking state of one connection: which of its reads count, and the messages that it gets. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { findCommand } from '../../engine/commands/table.ts';
import type { Arguments } from '../../engine/model/command.ts';
import { errorReply, OK, type Reply } from '../../engine/model/reply.ts';
import type { Scheduler } from '../../../../core/base/platform/ports/index.ts';
import { keysOf } from '../description/key-specs.ts';
import type { KeyChange } from '../events/key-changes.ts';
import type { Subscriptions } from '../events/subscriptions.ts';
import type { Subscriber } from '../events/topic.ts';
import { mayUse, mayWatch } from '../events/users.ts';
import type { Caller, Executed, ReadTracker } from '../model/connection.ts';
import { Push } from '../model/push.ts';
import type { Cache, Tracking } from './tracking.ts';

/** `all` tracks every read, and `bcast` reports every change under its prefixes. */
export type TrackingMode = 'all' | 'optin' | 'optout' | 'bcast';

/** A connection that tracks, or that gets the invalidations of another. */
export interface Receiver extends Subscriber, Caller {
  readonly id: number;
  readonly isAuthenticated: boolean;
  readonly isClosing: boolean;
}

export interface TrackerOptions {
  readonly client: Receiver & { readonly inputBytes: number };
  readonly tracking: Tracking;
  readonly subscriptions: Pick<Subscriptions, 'pushIfSubscribed'>;
  readonly scheduler: Scheduler;
}

/** In RESP2, an invalidation is a message on this channel. */
export const INVALIDATION_CHANNEL = '__redis__:invalidate';
/** A message names at most this many keys. */
const MAX_MESSAGE_KEYS = 1_024;
/** NOLOOP remembers this many entries. The feed is seldom more than a few behind. */
const MAX_OWN_ENTRIES = 256;

export class Tracker implements ReadTracker, Cache {
  readonly keys = new Map<ByteString, number>();
  readonly prefixes = new Set<ByteString>();
  mode: TrackingMode = 'all';
  isNoLoop = false;
  redirect: Receiver | undefined;
  /** Whether CLIENT CACHING has reversed the mode's default for the next command or transaction. */
  hasChosen = false;
  /** Whether the next reply read keys that went untracked. All keys are invalidated after it. */
  hasMissedReads = false;
  readonly #options: TrackerOptions;
  /** The unit whose reply comes next. */
  #executed: Executed | undefined;
  /** The indices of recent entries that hold only this client's writes. */
  readonly #ownIdxs = new Set<number>();
  /** The queued invalidations. */
  readonly #due = new Set<ByteString>();
  #isAllDue = false;
  readonly #unflushed = new Set<Receiver>();

  constructor(options: TrackerOptions) {
    this.#options = options;
  }

  get mayIgnoreLater(): boolean {
    return this.isNoLoop && this.#options.client.inputBytes > 0;
  }

  get isRedirectBroken(): boolean {
    return this.redirect !== undefined && !mayRedirect(this.#options.client, this.redirect);
  }

  choose(word: ByteString, isQueued: boolean): Reply {
    const error = checkCaching(this.mode, word);
    // NO applies only to the rest of a transaction, which is tracked as a whole.
    if (error === undefined && !(isQueued && this.mode === 'optout')) this.hasChosen = true;
    return error ?? OK;
  }

  tracksNext(keepsChoice: boolean): boolean {
    const { mode, hasChosen } = this;
    this.hasChosen &&= keepsChoice;
    return mode === 'optin' ? hasChosen : !hasChosen;
  }

  beforeReply(executed: Executed): void {
    this.#executed = executed;
    if (!this.isNoLoop || !executed.hasOwnEntry) return;
    const own = this.#ownIdxs.add(executed.sinceIdx);
    if (own.size > MAX_OWN_ENTRIES) own.delete(own.values().next().value!);
  }

  /** An invalidation must follow the reply that it concerns, so the keys are noted only now. */
  afterReply(): void {
    const executed = this.#executed;
    this.#executed = undefined;
    if (executed !== undefined) this.#noteKeys(executed);
    if (this.hasMissedReads) {
      this.hasMissedReads = false;
      this.invalidate();
      this.send();
    }
  }

  maySee(db: number, key?: ByteString): boolean {
    const { login } = this.#options.client;
    return key === undefined ? (login?.db ?? db) === db : mayWatch(login, db, key);
  }

  ignores({ index, isLost }: KeyChange): boolean {
    return this.isNoLoop && !isLost && this.#ownIdxs.has(index);
  }

  invalidate(key?: ByteString): void {
    if (key === undefined) this.#isAllDue = true;
    else this.#due.add(key);
  }

  send(): void {
    const keys = [...this.#due];
    // As in Redis, each key has a message of its own, unless it is broadcast or one of very many.
    const count = this.mode === 'bcast' || keys.length > MAX_MESSAGE_KEYS ? MAX_MESSAGE_KEYS : 1;
    for (let at = 0; at < keys.length; at += count) {
      this.#sendKeys(keys.slice(at, at + count));
    }
    if (this.#isAllDue) this.#sendKeys(null);
    this.#due.clear();
    this.#isAllDue = false;
  }

  /** In RESP2, only a subscriber can tell a message from a reply. */
  #sendKeys(keys: Arguments | null): void {
    const { client, subscriptions } = this.#options;
    const receiver = this.redirect ?? client;
    if (this.isRedirectBroken) {
      if (client.protocol === 3) this.#push(client, ['tracking-redir-broken', receiver.id]);
    } else if (receiver.protocol === 3) this.#push(receiver, ['invalidate', keys]);
    else {
      const sizeBytes = keys?.reduce((sum, key) => sum + key.length, 0) ?? 0;
      const message = new Push(['message', INVALIDATION_CHANNEL, keys]);
      subscriptions.pushIfSubscribed(receiver, message, sizeBytes);
      this.#flushSoon(receiver);
    }
  }

  #push(receiver: Receiver, items: readonly Reply[]): void {
    receiver.push(new Push(items));
    this.#flushSoon(receiver);
  }

  #flushSoon(receiver: Receiver): void {
    if (this.#unflushed.has(receiver)) return;
    this.#unflushed.add(receiver);
    // A flush starts further commands, which must wait until the current replies have been written.
    this.#options.scheduler.defer(() => {
      this.#unflushed.delete(receiver);
      receiver.flush();
    });
  }

  stop(): void {
    this.#executed = undefined;
    this.#options.tracking.remove(this);
  }

  #noteKeys({ unit, result, isTracked, sinceIdx }: Executed): void {
    if (result.kind === 'discarded') return;
    const { tracking } = this.#options;
    const isBroadcast = this.mode === 'bcast';
    const othersIdx = this.isNoLoop && this.#ownIdxs.has(sinceIdx) ? sinceIdx + 1 : sinceIdx;
    for (const args of unit.commands) {
      const command = findCommand(args[0]!);
      if (command === undefined) continue;
      const keys = this.#permitted(keysOf(command, args));
      let isRead = isTracked;
      if (command.runsLua === true) {
        // If the leader could not list what the script has read, its declared keys are all that is known.
        isRead &&= result.scriptReads === undefined;
        this.hasMissedReads ||= isRead && (!isBroadcast || tracking.hasChangesSince(othersIdx));
      } else if (command.access === 'write') {
        isRead = false;
        for (const key of keys) {
          const change = { db: unit.db, key, index: sinceIdx, isLost: false };
          tracking.noteWrite(change, this.isNoLoop ? this : undefined);
        }
      }
      // A client that gets broadcasts may also cache what it has written, or what a write returns.
      if (!isRead && !isBroadcast) continue;
      for (const key of keys) tracking.noteRead(this, key, isBroadcast ? othersIdx : sinceIdx);
    }
    for (const key of result.scriptReads ?? []) tracking.noteRead(this, key, sinceIdx);
    tracking.send();
  }

  /** A command that fails early may name keys for which the user has no right. */
  #permitted(keys: Arguments = []): Arguments {
    const { login } = this.#options.client;
    return keys.filter((key) => mayUse(login, key));
  }
}

/** The receiver can change its user at any time, so this is checked for each message (G65). */
export function mayRedirect({ user }: Caller, receiver: Receiver): boolean {
  return receiver.user === user && receiver.isAuthenticated && !receiver.isClosing;
}

/** Returns the error of CLIENT CACHING with this argument. `mode` is undefined if tracking is off. */
export function checkCaching(mode: TrackingMode | undefined, word: ByteString): Reply | undefined {
  if (mode === undefined) {
    return errorReply(
      'ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled',
    );
  }
  const choice = word.toUpperCase();
  if (choice !== 'YES' && choice !== 'NO') return errorReply('ERR syntax error');
  const needed = choice === 'YES' ? 'optin' : 'optout';
  if (mode === needed) return undefined;
  return errorReply(
    `ERR CLIENT CACHING ${choice} is only valid when tracking is enabled in ${needed.toUpperCase()} mode.`,
  );
}
