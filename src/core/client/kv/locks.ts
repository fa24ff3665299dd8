/** Locks, semaphores and leader election as promises. The protocol is in coordination/claim.ts. */

import { hostname } from 'node:os';

import { errorIdOf, isError, OmnikvError } from '../../base/errors.ts';
import type { Claim, ClaimRequest } from '../coordination/claim.ts';
import { Claims } from '../coordination/claims.ts';
import { AbortWatch } from '../dispatch/abort-watch.ts';
import { checkArgument, checkLockOptions, nameOf } from './call-check.ts';
import type { HandleContext } from './handle-context.ts';
import type { Lock, LockOptions } from './kv.ts';
import { throwForProgram, wrongCall } from './program-error.ts';

export const DEFAULT_LOCK_TTL_MS = 10_000;

export class HeldLock implements Lock {
  readonly name: string;
  readonly ticket: number;
  /** `fence` is a property of each instance, so that a copy such as `{ ...lock }` has it too. */
  static readonly #FENCE: PropertyDescriptor = {
    enumerable: true,
    get(this: HeldLock): number {
      this.expectLoss();
      return this.#fence;
    },
  };

  declare readonly fence: number;
  readonly #claim: Claim;
  readonly #fence: number;
  readonly #claims: Pick<Claims, 'isClosed'>;
  /** Created on first use, because a signal and its error are slow to create and rarely needed. */
  #controller: AbortController | undefined;
  #isReleased = false;
  #isLossExpected = false;

  constructor(
    claim: Claim,
    name: string,
    ticket: number,
    { fence, claims }: { readonly fence: number; readonly claims: Pick<Claims, 'isClosed'> },
  ) {
    this.name = name;
    this.ticket = ticket;
    this.#claim = claim;
    this.#fence = fence;
    this.#claims = claims;
    Object.defineProperty(this, 'fence', HeldLock.#FENCE);
  }

  get signal(): AbortSignal {
    this.expectLoss();
    return this.#ownController().signal;
  }

  get isHeld(): boolean {
    this.expectLoss();
    return this.#claim.isHeld;
  }

  readonly release = async (): Promise<void> => {
    const mustReport = !this.#isReleased && !this.#isLossExpected && !this.#claims.isClosed;
    const wasHeld = this.#claim.isHeld;
    // Abort the signal first, so that the holder stops before another can acquire the lock (B4).
    this.#isReleased = true;
    this.#controller?.abort(this.#releasedError());
    await new Promise<void>((resolve) => this.#claim.release(resolve));
    if (!mustReport || (wasHeld && !this.#claim.wasReleasedByOther)) return;
    const message = `lock ${JSON.stringify(this.name)} was lost before its release, so another holder may have worked at the same time`;
    throw new OmnikvError('OMNIKV_LOCK_LOST', message, {
      suggestions: [
        'The work under the lock may have taken effect, so check it before you repeat it.',
        'Protect writes with ifHeld(lock) or lock.fence, or stop when lock.signal aborts.',
      ],
    });
  };

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }

  /**
   * Notes that the holder deals with a loss itself. `release` then reports none, because an error
   * after a protected write would make the program repeat that write (B5).
   */
  expectLoss(): void {
    this.#isLossExpected = true;
  }

  /**
   * Tells the holder to stop. This alone does not end the renewal of its ticket (its place in the
   * lock's queue).
   */
  abort(reason: unknown): void {
    this.#ownController().abort(reason);
  }

  /** Marks the lock as lost, because the cluster has reported that its ticket is gone. */
  lose(error: OmnikvError): void {
    this.#claim.lose(error);
  }

  #ownController(): AbortController {
    if (this.#controller === undefined) {
      this.#controller = new AbortController();
      if (this.#isReleased) this.#controller.abort(this.#releasedError());
    }
    return this.#controller;
  }

  #releasedError(): OmnikvError {
    return new OmnikvError('OMNIKV_ABORTED', `lock ${JSON.stringify(this.name)} was released`);
  }
}

type LockCall = 'lock' | 'tryLock' | 'semaphore' | 'lead';

export class Locks {
  readonly #context: HandleContext;
  readonly #claims: Claims;
  readonly #isPersistent: boolean;
  readonly #terms = new AbortWatch<HeldLock>((term, signal) => term.abort(signal.reason));

  /** If `isPersistent` is false, a call fails as soon as it finds the cluster down. */
  constructor(context: HandleContext, isPersistent: boolean) {
    this.#context = context;
    this.#isPersistent = isPersistent;
    this.#claims = new Claims(context.client.sender, context.ports);
  }

  async tryLock(name: string, options?: LockOptions): Promise<Lock | undefined> {
    return await this.#claim('tryLock', name, 1, options).catch(throwForProgram);
  }

  async lock(
    call: LockCall,
    name: string,
    limit: number,
    options?: LockOptions,
  ): Promise<HeldLock> {
    const lock = await this.#claim(call, name, limit, options).catch(throwForProgram);
    if (lock !== undefined) return lock;
    const message = `lock ${JSON.stringify(name)} is taken`;
    return throwForProgram(new OmnikvError('OMNIKV_LOCK_TIMEOUT', message));
  }

  async lead(name: string, run: (term: Lock) => unknown, options?: LockOptions): Promise<void> {
    checkLockOptions('lead', options);
    if (typeof run !== 'function') {
      throw wrongCall(`lead takes a function to run while it leads, not ${nameOf(run)}`);
    }
    const own = { ...options };
    const signal = own.signal ?? this.#context.signal;
    const isOver = (): boolean => signal?.aborted === true || this.#claims.isClosed;
    do {
      let term: HeldLock;
      try {
        term = await this.lock('lead', name, 1, own);
      } catch (error) {
        if (isOver()) return;
        throw error;
      }
      term.expectLoss();
      if (isOver()) await term.release();
      else if (await this.#serve(term, run, signal)) return;
    } while (!isOver());
  }

  close(done: () => void): void {
    this.#claims.close(done);
  }

  /**
   * Calls `run` for one term (a period of holding the lock), and then releases the lock. Returns
   * true if `run` finished without being told to stop.
   */
  async #serve(
    term: HeldLock,
    run: (term: Lock) => unknown,
    signal?: AbortSignal,
  ): Promise<boolean> {
    if (signal !== undefined) this.#terms.add(term, signal);
    try {
      await run(term);
      return !term.signal.aborted && term.isHeld;
    } catch (error) {
      if (term.signal.aborted && isCausedByAbort(error, term.signal)) return false;
      throw error;
    } finally {
      if (signal !== undefined) this.#terms.remove(term, signal);
      await term.release();
    }
  }

  /** Resolves to undefined if the lock is taken and the call does not wait. */
  #claim(
    call: LockCall,
    name: string,
    limit: number,
    options?: LockOptions,
  ): Promise<HeldLock | undefined> {
    return new Promise((resolve, reject) => {
      const request = this.#requestOf(call, name, limit, options);
      let lock: HeldLock | undefined;
      const claim: Claim | undefined = this.#claims.open(
        request,
        {
          held: (ticket, fence) => {
            lock = new HeldLock(claim!, name, ticket, { fence, claims: this.#claims });
            resolve(lock);
          },
          busy: () => resolve(undefined),
          failed: reject,
          lost: (error) => lock?.abort(error),
        },
        options?.signal ?? this.#context.signal,
      );
    });
  }

  #requestOf(call: LockCall, name: string, limit: number, options?: LockOptions): ClaimRequest {
    checkLockOptions(call, options);
    checkArgument('limit', limit);
    if (typeof name !== 'string') {
      throw new OmnikvError(
        'OMNIKV_INVALID_KEY',
        `the name of a lock is a string, not ${nameOf(name)}`,
      );
    }
    const {
      ttlMs = DEFAULT_LOCK_TTL_MS,
      waitMs = Infinity,
      label = defaultLabel(),
    } = options ?? {};
    const waits = call !== 'tryLock' && waitMs > 0;
    const timeoutMs = waits ? waitMs : this.#context.deadlineMs;
    const deadlineMs = timeoutMs === Infinity ? this.#context.deadlineMs : timeoutMs;
    const outageMs = this.#isPersistent ? deadlineMs : 0;
    return { name, limit, ttlMs, label, waits, timeoutMs, isPersistent: call === 'lead', outageMs };
  }
}

let processLabel: string | undefined;

function defaultLabel(): string {
  return (processLabel ??= `pid ${process.pid} on ${hostname().slice(0, 64)}`);
}

/** Whether an error only reports that the work was told to stop. */
function isCausedByAbort(error: unknown, signal: AbortSignal): boolean {
  if (error === signal.reason || errorIdOf(error) === 'OMNIKV_LOCK_LOST') return true;
  return isError(error) && (error.name === 'AbortError' || error.cause === signal.reason);
}
