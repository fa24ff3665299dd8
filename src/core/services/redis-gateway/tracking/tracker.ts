/** The tracking state of one connection: which of its reads count, and the messages that it gets. */

import type { ByteString } from '../../../base/codec/byte-string.js';
import { findCommand } from '../../../logic/redis-commands/commands/table.js';
import type { Arguments } from '../../../logic/redis-commands/model/command.js';
import { errorReply, OK, type Reply } from '../../../logic/redis-commands/model/reply.js';
import type { Scheduler } from '../../../io/platform/ports/index.js';
import { keysOf } from '../description/key-specs.js';
import type { KeyChange } from '../events/key-changes.js';
import type { Subscriber } from '../events/subscriptions.js';
import { mayWatch } from '../events/users.js';
import type { Executed, ReadTracker } from '../model/connection.js';
import { Push } from '../model/push.js';
import type { Cache, Tracking } from './tracking.js';

/** `all` tracks every read, and `bcast` reports every change under its prefixes. */
export type TrackingMode = 'all' | 'optin' | 'optout' | 'bcast';

export interface TrackerOptions {
  readonly client: Pick<Subscriber, 'login' | 'push' | 'flush'> & { readonly inputBytes: number };
  readonly tracking: Tracking;
  readonly scheduler: Scheduler;
}

const INVALIDATE_ALL = new Push(['invalidate', null]);
/** A message names at most this many keys. */
const MAX_MESSAGE_KEYS = 1_024;
/** NOLOOP remembers this many entries. The feed is seldom more than a few behind. */
const MAX_OWN_ENTRIES = 256;

export class Tracker implements ReadTracker, Cache {
  readonly keys = new Map<ByteString, number>();
  readonly prefixes = new Set<ByteString>();
  mode: TrackingMode = 'all';
  isNoLoop = false;
  /** Whether CLIENT CACHING has reversed the mode's default for the next command or transaction. */
  hasChosen = false;
  /** The next reply shows keys that are not known, so all keys must be invalidated after it. */
  hasMissedReads = false;
  readonly #options: TrackerOptions;
  /** The unit whose reply comes next. */
  #executed: Executed | undefined;
  /** The indices of recent entries that hold only this client's writes. */
  readonly #ownIdxs = new Set<number>();
  /** The queued invalidations. */
  readonly #due = new Set<ByteString>();
  #isAllDue = false;
  #isFlushDue = false;

  constructor(options: TrackerOptions) {
    this.#options = options;
  }

  get mayIgnoreLater(): boolean {
    return this.isNoLoop && this.#options.client.inputBytes > 0;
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
    const { client, scheduler } = this.#options;
    const keys = [...this.#due];
    // As in Redis, each key has a message of its own, unless it is broadcast or one of very many.
    const count = this.mode === 'bcast' || keys.length > MAX_MESSAGE_KEYS ? MAX_MESSAGE_KEYS : 1;
    for (let at = 0; at < keys.length; at += count) {
      client.push(new Push(['invalidate', keys.slice(at, at + count)]));
    }
    if (this.#isAllDue) client.push(INVALIDATE_ALL);
    this.#due.clear();
    this.#isAllDue = false;
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    // A flush starts further commands, which must wait until the current replies have been written.
    scheduler.defer(() => {
      this.#isFlushDue = false;
      client.flush();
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
    const prefix = this.#options.client.login?.prefix ?? '';
    return keys.filter((key) => key.startsWith(prefix));
  }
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
