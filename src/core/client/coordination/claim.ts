/**
 * One caller's claim on a lock, from the first `acquire` until its ticket is released. The ticket
 * is the caller's place in the lock's queue on the cluster, as a holder or a waiter. It expires
 * unless it is renewed within its TTL.
 */

import { OmnikvError, UnknownOutcomeError, type ErrorId } from '../../base/errors.ts';
import { MAX_TICKETS } from '../../store/kv/model/format-constants.ts';
import type { TicketState } from '../../store/kv/model/ticket.ts';
import type { ReplyTo } from '../../store/kv/operations/index.ts';
import type { Acquire } from '../../store/kv/operations/locks.ts';
import { MAX_LONG_POLL_MS } from '../../base/limits.ts';
import { OtherClusterError } from '../../store/wire/other-cluster-error.ts';
import type { Sender } from '../client.ts';
import { Cancellation } from '../dispatch/cancellation.ts';
import type { ClientPorts } from '../dispatch/connector.ts';
import { errorOfReply } from '../results.ts';
import { Alarm } from './alarm.ts';
import { persistent, persistentPoll } from './persistent.ts';
import type { Releases } from './releases.ts';
import type { Renewable, Renewals } from './renewals.ts';

/** A holder gives up after this share of the TTL. The rest is a margin for clock drift (B4). */
const VALID_SHARE = 0.9;
/** A ticket last confirmed more than this share of the TTL ago is renewed before it is used. */
const FRESH_SHARE = 0.55;
/**
 * If the `acquire` took more than this share of the TTL, the ticket is renewed before it is used.
 * The first renewal may take twice as long, because it registers a session, and would be too late.
 */
const SLOW_ACQUIRE_SHARE = 0.25;
/** How long an abandoned `acquire` may take to return a ticket, so that it can be released. */
const CLEANUP_MS = 5_000;

/** The errors of a request that found the cluster down. */
const OUTAGE_ERRORS: ReadonlySet<ErrorId> = new Set(['OMNIKV_UNREACHABLE', 'OMNIKV_NO_QUORUM']);

export interface ClaimRequest extends Omit<Acquire, 'kind'> {
  /** The claim fails if it does not hold the lock after this long. May be Infinity. */
  readonly timeoutMs: number;
  /** Whether the first `acquire` waits for a cluster that is down. Later ones always do. */
  readonly isPersistent: boolean;
  /** How long a first `acquire` that is not persistent is repeated while the cluster is down. */
  readonly outageMs?: number;
}

/** Exactly one of `held`, `busy` and `failed` is called. `lost` may follow `held`. */
export interface ClaimHandlers {
  held(ticket: number, fence: number): void;
  /** The lock is taken, and the request does not wait. */
  busy(): void;
  failed(error: OmnikvError): void;
  /** The holder must stop. This is not called after `release`. */
  lost(error: OmnikvError): void;
}

export interface ClaimContext {
  readonly sender: Sender;
  readonly ports: ClientPorts;
  readonly renewals: Renewals;
  readonly releases: Releases;
  /** The claim has no ticket and no request in flight any more. */
  finished(claim: Claim): void;
}

/** In `leaving`, the claim waits for the response to its last `acquire` or to its `release`. */
type Phase = 'acquiring' | 'waiting' | 'held' | 'lost' | 'leaving' | 'finished';

export class Claim implements Renewable {
  readonly #context: ClaimContext;
  readonly #request: ClaimRequest;
  readonly #handlers: ClaimHandlers;
  /** One timer for three phases: the wait timeout, the end of validity, and the cleanup timeout. */
  readonly #alarm: Alarm;
  readonly #onFinished: (() => void)[] = [];
  #phase: Phase = 'acquiring';
  #ticket = 0;
  #confirmedAtMs = -Infinity;
  #needsRenewal = false;
  #wasReleasedByOther = false;
  #outageEndsAtMs = 0;
  /** Why the last `acquire` found the cluster down, until another one is answered. */
  #outage: OmnikvError | undefined;
  /** Aborts the `acquire` or the long poll that is in flight. */
  #inFlight: Cancellation | undefined;

  constructor(context: ClaimContext, request: ClaimRequest, handlers: ClaimHandlers) {
    this.#context = context;
    this.#request = request;
    this.#handlers = handlers;
    this.#alarm = new Alarm(context.ports, () => this.#onAlarm());
  }

  get name(): string {
    return this.#request.name;
  }

  get ttlMs(): number {
    return this.#request.ttlMs;
  }

  get confirmedAtMs(): number {
    return this.#confirmedAtMs;
  }

  /** Reads the clock, so it is right even if the timer is late. */
  get isHeld(): boolean {
    return this.#phase === 'held' && this.#ageMs < VALID_SHARE * this.ttlMs;
  }

  /** Whether the release has found the ticket gone at a time when it could not have expired. */
  get wasReleasedByOther(): boolean {
    return this.#wasReleasedByOther;
  }

  start(): void {
    this.#outageEndsAtMs = this.#context.ports.clock.nowMs() + (this.#request.outageMs ?? 0);
    this.#alarm.setAfter(this.#request.timeoutMs);
    this.#acquire(this.#request.isPersistent);
  }

  /** Fails a claim that still waits, or tells its holder to stop, and releases the ticket. */
  cancel(error: OmnikvError): void {
    const isWaiting = this.#phase === 'acquiring' || this.#phase === 'waiting';
    this.lose(error);
    this.release();
    if (isWaiting) this.#handlers.failed(error);
  }

  /**
   * If the lock is held, stops renewing and tells the holder. The ticket stays until `release`, so
   * the holder has the rest of the TTL to stop.
   */
  lose(error: OmnikvError): void {
    if (this.#phase !== 'held') return;
    this.#phase = 'lost';
    this.#alarm.clear();
    this.#context.renewals.remove(this.#ticket);
    this.#handlers.lost(error);
  }

  /** `done` is called when the ticket is released, or is left to expire. */
  release(done?: () => void): void {
    const phase = this.#phase;
    if (phase === 'finished') {
      done?.();
      return;
    }
    if (done !== undefined) this.#onFinished.push(done);
    if (phase === 'leaving') return;
    this.#phase = 'leaving';
    if (phase === 'acquiring') this.#alarm.setAfter(CLEANUP_MS);
    else {
      this.#dropTicket();
      this.#releaseTicket(this.#ticket);
    }
  }

  renewed(state: TicketState, sentAtMs: number): void {
    // Once `isHeld` has been false, a late renewal must not make it true again.
    if (this.#phase === 'held' && !this.isHeld) this.#loseByTime();
    else {
      // Two renewals can be in flight, and the older one may be confirmed last.
      if (state.kind !== 'gone') this.#confirmedAtMs = Math.max(this.#confirmedAtMs, sentAtMs);
      this.#needsRenewal = false;
      this.#onState(state);
    }
  }

  /** A waiter learns of the replacement from its own poll. */
  replaced(cause: OmnikvError): void {
    this.lose(this.#lostError(`its cluster was replaced: ${cause.message}`, cause));
  }

  get #ageMs(): number {
    return this.#context.ports.clock.nowMs() - this.#confirmedAtMs;
  }

  get #name(): string {
    return JSON.stringify(this.#request.name);
  }

  #acquire(isPersistent: boolean): void {
    const { name, limit, ttlMs, label, waits } = this.#request;
    const signal = (this.#inFlight = new Cancellation());
    const sentAtMs = this.#context.ports.clock.nowMs();
    this.#phase = 'acquiring';
    // Without a deadline, the session repeats a request of unknown outcome until it is known.
    this.#context.sender.send(
      { kind: 'acquire', name, limit, ttlMs, label, waits },
      { ...persistent(signal), isPersistent },
      {
        resolve: (reply) => this.#onAcquired(reply, sentAtMs),
        reject: (error) => this.#onAcquireFailed(error),
      },
    );
  }

  #onAcquired(reply: ReplyTo<Acquire>, sentAtMs: number): void {
    const isWanted = this.#phase === 'acquiring';
    this.#inFlight = undefined;
    this.#outage = undefined;
    if (reply.kind !== 'held' && reply.kind !== 'waiting') {
      this.#finish();
      if (!isWanted) return;
      if (reply.kind === 'busy') this.#handlers.busy();
      else this.#handlers.failed(this.#errorOf(reply));
    } else if (isWanted) {
      this.#phase = 'waiting';
      this.#ticket = reply.ticket;
      this.#confirmedAtMs = sentAtMs;
      this.#needsRenewal = this.#ageMs >= SLOW_ACQUIRE_SHARE * this.ttlMs;
      this.#context.renewals.add(reply.ticket, this);
      if (reply.kind === 'held') this.#onState({ kind: 'held', fence: reply.ticket });
      else this.#poll();
    } else this.#releaseTicket(reply.ticket);
  }

  #onAcquireFailed(error: OmnikvError): void {
    const isWanted = this.#phase === 'acquiring';
    // The session was evicted. If the request created a ticket, that ticket expires by its TTL.
    if (isWanted && error instanceof UnknownOutcomeError && this.#request.waits)
      this.#acquire(true);
    else if (isWanted && this.#mayOutlast(error)) {
      this.#outage = error;
      this.#acquire(false);
    } else {
      this.#finish();
      if (isWanted) this.#handlers.failed(error);
    }
  }

  #mayOutlast(error: OmnikvError): boolean {
    // During an outage, a stray cluster at one address may be all that answers.
    const isOutage = OUTAGE_ERRORS.has(error.code) || error instanceof OtherClusterError;
    return isOutage && this.#context.ports.clock.nowMs() < this.#outageEndsAtMs;
  }

  #poll(): void {
    const signal = (this.#inFlight = new Cancellation());
    const waitMs = MAX_LONG_POLL_MS;
    this.#context.sender.send(
      { kind: 'ticket', ticket: this.#ticket, waitMs },
      persistentPoll(signal, waitMs),
      {
        resolve: ({ state }) => {
          this.#inFlight = undefined;
          if (state.kind === 'waiting') this.#poll();
          else this.#onState(state);
        },
        reject: (error) => {
          if (!signal.aborted) this.cancel(error);
        },
      },
    );
  }

  #onState(state: TicketState): void {
    if (state.kind === 'waiting') return;
    if (state.kind === 'gone') {
      if (this.#phase === 'held')
        this.lose(this.#lostError('its ticket has expired or was released'));
      else {
        this.#dropTicket();
        this.#acquire(true);
      }
      return;
    }
    const isNew = this.#phase === 'waiting';
    // The confirmation is too old to rely on. The reply to the next renewal calls this again.
    if (isNew && (this.#needsRenewal || this.#ageMs >= FRESH_SHARE * this.ttlMs)) return;
    this.#phase = 'held';
    this.#alarm.set(this.#confirmedAtMs + VALID_SHARE * this.ttlMs);
    if (!isNew) return;
    this.#abortInFlight();
    this.#handlers.held(this.#ticket, state.fence);
  }

  #onAlarm(): void {
    if (this.#phase === 'held') this.#loseByTime();
    else if (this.#phase === 'leaving') this.#abortInFlight();
    else this.cancel(this.#outage ?? this.#timeoutError());
  }

  #loseByTime(): void {
    this.lose(this.#lostError(`no renewal was confirmed for ${Math.round(this.#ageMs)} ms`));
  }

  #dropTicket(): void {
    this.#context.renewals.remove(this.#ticket);
    this.#abortInFlight();
  }

  #abortInFlight(): void {
    const cancellation = this.#inFlight;
    this.#inFlight = undefined;
    cancellation?.abort();
  }

  #releaseTicket(ticket: number): void {
    this.#alarm.clear();
    this.#context.releases.release(ticket, (wasGone) => {
      this.#wasReleasedByOther = wasGone && this.#ageMs < VALID_SHARE * this.ttlMs;
      this.#finish();
    });
  }

  #finish(): void {
    this.#phase = 'finished';
    this.#alarm.clear();
    this.#context.finished(this);
    for (const done of this.#onFinished.splice(0)) done();
  }

  #lostError(reason: string, cause?: OmnikvError): OmnikvError {
    return new OmnikvError('OMNIKV_LOCK_LOST', `lock ${this.#name} was lost: ${reason}`, { cause });
  }

  #timeoutError(): OmnikvError {
    const { waits, timeoutMs } = this.#request;
    const reason =
      this.#phase === 'waiting' && waits ? 'it is taken' : 'the cluster did not answer';
    const message = `lock ${this.#name} was not acquired within ${timeoutMs} ms: ${reason}`;
    return new OmnikvError(waits ? 'OMNIKV_LOCK_TIMEOUT' : 'OMNIKV_TIMEOUT', message);
  }

  #errorOf(reply: ReplyTo<Acquire>): OmnikvError {
    const { name, limit } = this.#request;
    if (reply.kind === 'limitDiffers') {
      const message = `lock ${this.#name} is in use with a limit of ${reply.limit}, not ${limit}`;
      return new OmnikvError('OMNIKV_LOCK_LIMIT', message);
    }
    if (reply.kind !== 'tooManyTickets') return errorOfReply(reply, name);
    const message = `the cluster already has ${MAX_TICKETS} lock holders and waiters`;
    return new OmnikvError('OMNIKV_LOCK_LIMIT', message);
  }
}
