/**
 * Keeps this gateway's cache of scripts in step with the bodies that all gateways share in the cluster.
 *
 * New scripts and flushes are written in order, and a script that the cache lacks is fetched. The
 * gateway polls each user's number of flushes, and empties that user's cache when it changes. All of
 * this is optional: without it, a script still runs through the gateway that has loaded it.
 */

import { OmnikvError } from '../../../../core/base/errors.ts';
import { lastAnswerOf } from '../../engine/batch/answers.ts';
import type { HiddenCommand } from '../../engine/batch/hidden-command.ts';
import { HIDDEN } from '../../engine/batch/hidden-commands.ts';
import { MAX_SHARED_SCRIPT_BYTES, type ScriptPool } from '../../engine/commands/shared-scripts.ts';
import type { Arguments } from '../../engine/model/command.ts';
import { checkScript } from '../../engine/scripting/script.ts';
import { REDIS_BATCH_BYTES } from '../../../../core/base/limits.ts';
import type { Scheduler, Timer } from '../../../../core/base/platform/ports/index.ts';
import { commandUnit, GATEWAY, memoryOf, transactionUnit } from '../model/units.ts';
import type { Batcher } from '../requests/batcher.ts';
import { isUnavailable } from '../requests/failures.ts';
import { briefly, optionalValue } from '../requests/optional.ts';
import type { Bodies, CachedScript, ScriptBodies } from './script-bodies.ts';

interface Write {
  readonly args: Arguments;
  readonly done: () => void;
}

interface UserState {
  readonly user: number;
  /** The writes that have no result yet, oldest first. */
  readonly writes: Write[];
  /** The number of flushes that the cache reflects, once it is known. */
  flushCount: number | undefined;
  /** How many writes were ever queued. A read that overlaps one may be out of date. */
  writeCount: number;
  isWriting: boolean;
  isPolling: boolean;
  /** The cluster does not answer, so clients do not wait for further writes. */
  isLate: boolean;
}

const POLL_MS = 1_000;
/** The writes of all users that may wait. Further scripts are not shared. */
const MAX_WAITING_BYTES = 2 * MAX_SHARED_SCRIPT_BYTES;
const MAX_COMMANDS_OF_WRITE = 256;
const SHA1 = /^[\da-f]{40}$/;

export class SharedScripts {
  readonly #scheduler: Scheduler;
  readonly #batcher: Batcher;
  readonly #cache: ScriptBodies;
  readonly #users = new Map<number, UserState>();
  #waitingBytes = 0;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(scheduler: Scheduler, batcher: Batcher, cache: ScriptBodies) {
    this.#scheduler = scheduler;
    this.#batcher = batcher;
    this.#cache = cache;
  }

  /** Shares a valid script. Resolves when other gateways can find it, or after a short wait. */
  load(user: number, script: CachedScript): Promise<void> {
    return this.#waitFor(user, this.#share(user, script, 'loaded'));
  }

  /** Shares the new scripts of a unit that has run, and forgets those that do not compile. */
  noteRun(user: number, bodies: Bodies, mayHaveFailed: boolean): void {
    for (const [sha1, script] of bodies) {
      if (script.isShared) continue;
      if (mayHaveFailed && checkScript(script.body) !== undefined) this.#cache.delete(user, sha1);
      // A flush may have overtaken the unit.
      else if (this.#cache.get(user, sha1) === script) void this.#share(user, script, 'evaluated');
    }
  }

  /** Removes the user's scripts here, and from the other gateways at their next poll. */
  flush(user: number): Promise<void> {
    this.#cache.clear(user);
    const isQueued = this.#isFlushLast(user) && this.#stateOf(user).isLate;
    return this.#waitFor(
      user,
      isQueued ? Promise.resolve() : this.#write(user, HIDDEN.flushScripts.encode([])),
    );
  }

  /** Resolves to those of the SHA-1s, in lower case, that the cache lacks but the cluster has. */
  async find(user: number, sha1s: readonly string[]): Promise<string[]> {
    const wanted = [...new Set(sha1s)].filter((sha1) => this.mayFetch(user, sha1));
    if (wanted.length === 0) return [];
    const isShared = await this.#read(user, HIDDEN.hasScripts, wanted);
    return wanted.filter((_, at) => isShared?.[at] === true);
  }

  /** Whether the cache lacks a script that another gateway may have shared. */
  mayFetch(user: number, sha1: string): boolean {
    if (!SHA1.test(sha1) || this.#cache.get(user, sha1) !== undefined) return false;
    // The cluster still has the scripts that a waiting flush will remove.
    return this.#users.get(user)?.writes.some(isFlush) !== true;
  }

  /** Adds the scripts that the cluster has to the cache. */
  async fetch(user: number, sha1s: readonly string[]): Promise<void> {
    const found = sha1s.length > 1 ? await this.find(user, sha1s) : sha1s;
    for (const sha1 of found) {
      // The number of flushes must be known first, or a flush after the fetch could go unnoticed.
      if (
        this.#users.get(user)?.flushCount === undefined &&
        !(await this.#poll(this.#stateOf(user)))
      )
        return;
      const body = await this.#read(user, HIDDEN.fetchScript, [sha1]);
      if (typeof body !== 'string') return;
      if (this.mayFetch(user, sha1)) this.#cache.add(user, sha1, body).isShared = true;
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #isFlushLast(user: number): boolean {
    const last = this.#users.get(user)?.writes.at(-1);
    return last !== undefined && isFlush(last);
  }

  #share(user: number, script: CachedScript, pool: ScriptPool): Promise<void> {
    const { body } = script;
    script.isShared = true;
    const fits =
      body.length <= Math.min(MAX_SHARED_SCRIPT_BYTES, MAX_WAITING_BYTES - this.#waitingBytes);
    return fits ? this.#write(user, HIDDEN.shareScript.encode([pool, body])) : Promise.resolve();
  }

  async #waitFor(user: number, write: Promise<void>): Promise<void> {
    const state = this.#stateOf(user);
    if (state.isLate) return;
    const isDone = await briefly(
      this.#scheduler,
      write.then(() => true),
    );
    if (isDone !== true) state.isLate = true;
  }

  #write(user: number, args: Arguments): Promise<void> {
    const state = this.#stateOf(user);
    return new Promise((done) => {
      state.writes.push({ args, done });
      state.writeCount++;
      this.#waitingBytes += memoryOf(args);
      if (!state.isWriting) void this.#writeAll(state);
    });
  }

  /** Without a quorum, the writes stay queued for the next poll. */
  async #writeAll(state: UserState): Promise<void> {
    state.isWriting = true;
    while (state.writes.length > 0 && !this.#isClosed) {
      let sizeBytes = 0;
      const writes = state.writes.slice(0, MAX_COMMANDS_OF_WRITE).filter(({ args }, at) => {
        return (sizeBytes += memoryOf(args)) <= REDIS_BATCH_BYTES || at === 0;
      });
      state.isLate = !(await this.#send(state, writes));
      for (const { done } of state.isLate ? state.writes : writes) done();
      if (state.isLate) break;
      state.writes.splice(0, writes.length);
      for (const { args } of writes) this.#waitingBytes -= memoryOf(args);
    }
    state.isWriting = false;
  }

  /** Resolves to false if there is no quorum. Writes that the cluster rejects are dropped. */
  async #send(state: UserState, writes: readonly Write[]): Promise<boolean> {
    const commands = writes.map(({ args }) => args);
    try {
      const unit = transactionUnit(commands, { ...GATEWAY, user: state.user });
      const { result } = await this.#batcher.writeFor(unit);
      const count = HIDDEN.shareScript.tryDecode(lastAnswerOf(result));
      if (count === undefined) return true;
      // The cache was emptied when this gateway's own flush was queued.
      if (writes.some(isFlush)) state.flushCount = count;
      else this.#noteFlushCount(state, count);
      return true;
    } catch (error) {
      if (!(error instanceof OmnikvError)) throw error;
      return !isUnavailable(error);
    }
  }

  #read<Args extends Arguments, Value>(
    user: number,
    command: HiddenCommand<Args, Value>,
    args: Args,
  ): Promise<Value | undefined> {
    const unit = commandUnit(command.encode(args), { ...GATEWAY, user });
    return optionalValue(command, this.#batcher.readFor(unit));
  }

  #stateOf(user: number): UserState {
    let state = this.#users.get(user);
    if (state === undefined) {
      const flags = { isWriting: false, isPolling: false, isLate: false };
      state = { user, writes: [], flushCount: undefined, writeCount: 0, ...flags };
      this.#users.set(user, state);
      if (!this.#isClosed) this.#timer ??= this.#scheduler.after(POLL_MS, this.#onTick);
    }
    return state;
  }

  readonly #onTick = (): void => {
    for (const state of this.#users.values()) {
      if (state.isWriting || state.isPolling) continue;
      void (state.writes.length > 0 ? this.#writeAll(state) : this.#poll(state));
    }
    this.#timer = this.#users.size > 0 ? this.#scheduler.after(POLL_MS, this.#onTick) : undefined;
  };

  /** Resolves to whether the leader has told the number of flushes. */
  async #poll(state: UserState): Promise<boolean> {
    const { user, writeCount } = state;
    const wasWriting = state.isWriting;
    state.isPolling = true;
    try {
      const unit = commandUnit(HIDDEN.countScriptFlushes.encode([]), { ...GATEWAY, user });
      const { result } = await this.#batcher.execute(unit, true);
      const count = HIDDEN.countScriptFlushes.tryDecode(lastAnswerOf(result));
      if (wasWriting || writeCount !== state.writeCount) return count !== undefined;
      state.isLate = false;
      if (count !== undefined) this.#noteFlushCount(state, count);
      // Only the command of a revoked user is discarded.
      else if (result.kind === 'discarded' && state.writes.length === 0) this.#users.delete(user);
      return count !== undefined;
    } catch (error) {
      if (error instanceof OmnikvError) return false;
      throw error;
    } finally {
      state.isPolling = false;
    }
  }

  #noteFlushCount(state: UserState, count: number): void {
    if (count !== (state.flushCount ?? count)) this.#cache.clear(state.user);
    state.flushCount = count;
  }
}

function isFlush({ args }: Write): boolean {
  return args[0] === HIDDEN.flushScripts.name;
}
