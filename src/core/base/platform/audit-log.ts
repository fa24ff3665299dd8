/**
 * Writes `audit` lines, which say who did what, to the ordinary log of a node or gateway.
 *
 * No caller can flood the log, because its lines are rationed. No caller can use that to hide
 * another's lines, or its own of another action, because each has its own allowance (N56). Every
 * attempt without a line is counted in the `heldBack` of exactly one line.
 */

import type { Actor, AuditDetails, AuditEntry } from '../audit.ts';
import {
  AUDIT_BURST_LINES,
  AUDIT_FAILURE_BURST_LINES,
  AUDIT_FAILURE_INTERVAL_MS,
  AUDIT_INTERVAL_MS,
  AUDIT_REPEAT_INTERVAL_MS,
} from '../limits.ts';
import { printableLine } from '../text.ts';
import type { Clock, Logger, Scheduler, Timer } from './ports/index.ts';

/** `requested` means that the request was passed on, and that its outcome comes later. */
export type AuditOutcome =
  | { readonly outcome: 'done' | 'requested' | 'unknown' }
  | { readonly outcome: 'rejected'; readonly reason: string };

export const DONE: AuditOutcome = { outcome: 'done' };

const MAX_ALLOWANCES = 10_000;
const MAX_TEXT_LENGTH = 256;
const MAX_LIST_LENGTH = 32;
const MIN_SHOWN_DELAY_MS = 1_000;

/** One action of a caller, which gets a line of its own or is counted in another. */
interface Attempt {
  readonly actor: Actor;
  readonly entry: AuditEntry;
  readonly result: AuditOutcome;
  readonly atMs: number;
}

export class AuditLog {
  readonly #logger: Logger;
  readonly #clock: Clock;
  readonly #scheduler: Scheduler | undefined;
  readonly #repeats = new Allowances(1, AUDIT_REPEAT_INTERVAL_MS, (held) => this.#ration(held));
  readonly #failures = new Allowances(
    AUDIT_FAILURE_BURST_LINES,
    AUDIT_FAILURE_INTERVAL_MS,
    (held) => this.#ration(held),
  );
  /** These span all addresses, of which one caller may have many. */
  readonly #lines = new Allowances(AUDIT_BURST_LINES, AUDIT_INTERVAL_MS, (held) =>
    this.#write(held),
  );
  readonly #warnings = new Allowances(1, AUDIT_REPEAT_INTERVAL_MS, () => undefined);
  #timer: Timer | undefined;
  #isClosed = false;

  /** Without a scheduler, a count waits for the next line of its kind, or for `close`. */
  constructor(logger: Logger, clock: Clock, scheduler?: Scheduler) {
    this.#logger = logger;
    this.#clock = clock;
    this.#scheduler = scheduler;
  }

  record(actor: Actor, entry: AuditEntry, result: AuditOutcome): void {
    const last = { actor, entry, result, atMs: this.#clock.nowMs() };
    const isFailure = result.outcome === 'rejected';
    const byAddress = isFailure
      ? this.#failures
      : entry.isHourly === true
        ? this.#repeats
        : undefined;
    const ofAddress = this.#isClosed
      ? undefined
      : byAddress?.find(`${keyOf(last)}/${actor.address}`, last.atMs);
    const attempts = { last, count: 1 };
    if (ofAddress === undefined) this.#ration(attempts);
    else if (ofAddress.left >= 1) this.#ration(spend(ofAddress, attempts));
    else {
      hold(ofAddress, attempts);
      if (isFailure) this.#releaseLater();
    }
  }

  /** Writes all counts that no line has reported yet. Call it before the process exits. */
  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#repeats.release();
    this.#release();
  }

  /** Writes one line for these attempts, if the caller's allowance for all its addresses permits. */
  #ration(attempts: Attempts): void {
    const nowMs = this.#clock.nowMs();
    const key = keyOf(attempts.last);
    const ofActor = this.#lines.find(key, nowMs);
    if (ofActor.left >= 1) {
      this.#write(spend(ofActor, attempts));
      return;
    }
    hold(ofActor, attempts);
    this.#releaseLater();
    const warnings = this.#warnings.find(key, nowMs);
    if (warnings.left < 1) return;
    warnings.left--;
    this.#logger.warn('audit-throttled', fieldsOf(attempts.last));
  }

  #write({ last, count }: Attempts): void {
    const { details } = last.entry;
    const delayedMs = Math.round(this.#clock.nowMs() - last.atMs);
    this.#logger.info('audit', {
      ...fieldsOf(last),
      ...(details && { details: tamed(details) }),
      ...(count > 1 && { heldBack: count - 1 }),
      ...(delayedMs >= MIN_SHOWN_DELAY_MS && { delayedMs }),
    });
  }

  /** The attempt that would report a count may never come, for example once a password is corrected. */
  #releaseLater(): void {
    if (this.#isClosed) return;
    this.#timer ??= this.#scheduler?.after(AUDIT_FAILURE_INTERVAL_MS, () => this.#release());
  }

  #release(): void {
    this.#failures.release();
    this.#lines.release();
    this.#timer = undefined;
  }
}

/** The claimed login is no part of the key, because a caller could claim any number of them. */
function keyOf({ actor, entry, result }: Attempt): string {
  return `${actor.credential}/${actor.user ?? ''}/${entry.action}/${result.outcome}`;
}

function fieldsOf({ actor, entry: { action }, result }: Attempt): Record<string, unknown> {
  const { credential, user = null, address, claimedLogin } = actor;
  const claim = claimedLogin === undefined ? {} : tamed({ claimedLogin });
  return { action, ...result, credential, user, address, ...claim };
}

/** A change that has timed out within a node may still take effect. */
export function outcomeOfError(code: string): AuditOutcome {
  return code === 'OMNIKV_TIMEOUT' ? { outcome: 'unknown' } : { outcome: 'rejected', reason: code };
}

/** Attempts of one kind. The last one gets the line, which counts the others. */
interface Attempts {
  readonly last: Attempt;
  readonly count: number;
}

interface Allowance {
  left: number;
  refilledAtMs: number;
  /** The attempts since the last line. */
  held: Attempts | undefined;
}

/** A token bucket for each key. The one that was used least recently makes way for a new one. */
class Allowances {
  readonly #burst: number;
  readonly #intervalMs: number;
  readonly #onRelease: (held: Attempts) => void;
  readonly #byKey = new Map<string, Allowance>();

  /** `onRelease` gets the held attempts of a bucket that is released or evicted. */
  constructor(burst: number, intervalMs: number, onRelease: (held: Attempts) => void) {
    this.#burst = burst;
    this.#intervalMs = intervalMs;
    this.#onRelease = onRelease;
  }

  find(key: string, nowMs: number): Allowance {
    const found = this.#byKey.get(key) ?? {
      left: this.#burst,
      refilledAtMs: nowMs,
      held: undefined,
    };
    const earned = Math.floor(Math.max(0, nowMs - found.refilledAtMs) / this.#intervalMs);
    found.left = Math.min(found.left + earned, this.#burst);
    found.refilledAtMs =
      found.left === this.#burst ? nowMs : found.refilledAtMs + earned * this.#intervalMs;
    this.#byKey.delete(key);
    this.#byKey.set(key, found);
    if (this.#byKey.size > MAX_ALLOWANCES) {
      const [oldestKey, oldest] = this.#byKey.entries().next().value!;
      this.#byKey.delete(oldestKey);
      this.#releaseOne(oldest);
    }
    return found;
  }

  release(): void {
    for (const allowance of this.#byKey.values()) this.#releaseOne(allowance);
  }

  #releaseOne(allowance: Allowance): void {
    const { held } = allowance;
    allowance.held = undefined;
    if (held !== undefined) this.#onRelease(held);
  }
}

function hold(allowance: Allowance, { last, count }: Attempts): void {
  allowance.held = { last, count: count + (allowance.held?.count ?? 0) };
}

/** Uses up one line, and returns the attempts that it stands for. */
function spend(allowance: Allowance, { last, count }: Attempts): Attempts {
  const heldCount = allowance.held?.count ?? 0;
  allowance.left--;
  allowance.held = undefined;
  return { last, count: count + heldCount };
}

/** A caller's text stays short and on one line, also after a tool has decoded the JSON (N55). */
function tamed(details: AuditDetails): Record<string, unknown> {
  const tame = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.slice(0, MAX_LIST_LENGTH).map(tame);
    return typeof value === 'string' ? printableLine(value.slice(0, MAX_TEXT_LENGTH)) : value;
  };
  return Object.fromEntries(Object.entries(details).map(([name, value]) => [name, tame(value)]));
}
