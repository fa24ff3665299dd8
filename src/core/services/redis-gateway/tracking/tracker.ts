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

/** `all` tracks every read, and `bcast` tracks prefixes instead of reads. */
export type TrackingMode = 'all' | 'optin' | 'optout' | 'bcast';

export interface TrackerOptions {
  readonly client: Pick<Subscriber, 'login' | 'push' | 'flush'> & { readonly inputBytes: number };
  readonly tracking: Tracking;
  readonly scheduler: Scheduler;
}

const INVALIDATE_ALL = new Push(['invalidate', null]);
/** A message of the broadcasting mode names at most this many keys. */
const MAX_BROADCAST_KEYS = 1_024;
/** NOLOOP remembers this many entries. The feed is seldom more than a few behind. */
const MAX_OWN_ENTRIES = 256;

export class Tracker implements ReadTracker, Cache {
  readonly keys = new Set<ByteString>();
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
  #due: Set<ByteString> | 'all' = new Set();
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
    return mode === 'optin' ? hasChosen : mode !== 'bcast' && !hasChosen;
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
    if (key === undefined) this.#due = 'all';
    else if (this.#due !== 'all') this.#due.add(key);
  }

  send(): void {
    const { client, scheduler } = this.#options;
    if (this.#due === 'all') client.push(INVALIDATE_ALL);
    else {
      const keys = [...this.#due];
      const count = this.mode === 'bcast' ? MAX_BROADCAST_KEYS : 1;
      for (let at = 0; at < keys.length; at += count) {
        client.push(new Push(['invalidate', keys.slice(at, at + count)]));
      }
    }
    this.#due = new Set();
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
    for (const args of unit.commands) {
      const command = findCommand(args[0]!);
      if (command?.script !== undefined) {
        this.hasMissedReads ||= isTracked && result.scriptReads === undefined;
      } else if (command?.access === 'write') {
        for (const key of this.#permitted(keysOf(command, args))) {
          const change = { db: unit.db, key, index: sinceIdx, isLost: false };
          tracking.noteWrite(change, this.isNoLoop ? this : undefined);
        }
      } else if (command !== undefined && isTracked) {
        for (const key of this.#permitted(keysOf(command, args)))
          tracking.noteRead(this, key, sinceIdx);
      }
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
