/**
 * Writes `audit` lines, which say who did what, to the ordinary log of a node or gateway.
 *
 * No caller can flood the log, because its lines are rationed. No caller can use that to hide
 * another's lines, or its own of another action, because each has its own allowance (N56).
 */

import type { Actor, AuditDetails, AuditEntry } from '../../base/audit.js';
import { errorIdOf } from '../../base/errors.js';
import {
  AUDIT_BURST_LINES,
  AUDIT_FAILURE_BURST_LINES,
  AUDIT_FAILURE_INTERVAL_MS,
  AUDIT_INTERVAL_MS,
  AUDIT_REPEAT_INTERVAL_MS,
} from '../../base/limits.js';
import { printableLine } from '../../base/text.js';
import type { Clock, Logger } from './ports/index.js';

/** `requested` means that the request was passed on, and that its outcome comes later. */
export type AuditOutcome =
  | { readonly outcome: 'done' | 'requested' | 'unknown' }
  | { readonly outcome: 'rejected'; readonly reason: string };

export const DONE: AuditOutcome = { outcome: 'done' };

const MAX_ALLOWANCES = 10_000;
const MAX_TEXT_LENGTH = 256;
const MAX_LIST_LENGTH = 32;

export class AuditLog {
  readonly #logger: Logger;
  readonly #clock: Clock;
  readonly #repeats = new Allowances(1, AUDIT_REPEAT_INTERVAL_MS);
  readonly #failures = new Allowances(AUDIT_FAILURE_BURST_LINES, AUDIT_FAILURE_INTERVAL_MS);
  /** These span all addresses, of which one caller may have many. */
  readonly #lines = new Allowances(AUDIT_BURST_LINES, AUDIT_INTERVAL_MS);
  readonly #warnings = new Allowances(1, AUDIT_REPEAT_INTERVAL_MS);

  constructor(logger: Logger, clock: Clock) {
    this.#logger = logger;
    this.#clock = clock;
  }

  record(actor: Actor, { action, details, isHourly }: AuditEntry, result: AuditOutcome): void {
    const nowMs = this.#clock.nowMs();
    const { credential, user = null, address } = actor;
    const key = `${credential}/${user ?? ''}/${action}/${result.outcome}`;
    const isFailure = result.outcome === 'rejected';
    const byAddress = isFailure ? this.#failures : isHourly === true ? this.#repeats : undefined;
    const ofAddress = byAddress?.find(`${key}/${address}`, nowMs);
    if (ofAddress !== undefined && ofAddress.left < 1) {
      ofAddress.heldBack++;
      return;
    }
    const ofActor = this.#lines.find(key, nowMs);
    const line = { action, ...result, credential, user, address };
    if (ofActor.left < 1) {
      ofActor.heldBack++;
      const warnings = this.#warnings.find(key, nowMs);
      if (warnings.left < 1) return;
      spend(warnings);
      this.#logger.warn('audit-throttled', line);
      return;
    }
    const heldBack = spend(ofActor) + (ofAddress === undefined ? 0 : spend(ofAddress));
    this.#logger.info('audit', {
      ...line,
      ...(details && { details: tamed(details) }),
      ...(heldBack > 0 && { heldBack }),
    });
  }

  /** Runs `work`, and records its outcome. `detailsOf` adds what only the result shows. */
  async around<Result>(
    actor: Actor,
    entry: AuditEntry,
    work: () => Promise<Result>,
    detailsOf?: (result: Result) => AuditDetails,
  ): Promise<Result> {
    try {
      const result = await work();
      const details = detailsOf ? { ...entry.details, ...detailsOf(result) } : entry.details;
      this.record(actor, { ...entry, details }, DONE);
      return result;
    } catch (error) {
      this.record(actor, entry, outcomeOfError(errorIdOf(error) ?? 'OMNIKV_INTERNAL'));
      throw error;
    }
  }
}

/** A change that has timed out within a node may still take effect. */
export function outcomeOfError(code: string): AuditOutcome {
  return code === 'OMNIKV_TIMEOUT' ? { outcome: 'unknown' } : { outcome: 'rejected', reason: code };
}

interface Allowance {
  left: number;
  refilledAtMs: number;
  /** The lines that were not written since the last one that was. */
  heldBack: number;
}

/** A token bucket for each key. The one that was used least recently makes way for a new one. */
class Allowances {
  readonly #burst: number;
  readonly #intervalMs: number;
  readonly #byKey = new Map<string, Allowance>();

  constructor(burst: number, intervalMs: number) {
    this.#burst = burst;
    this.#intervalMs = intervalMs;
  }

  find(key: string, nowMs: number): Allowance {
    const found = this.#byKey.get(key) ?? { left: this.#burst, refilledAtMs: nowMs, heldBack: 0 };
    const earned = Math.floor(Math.max(0, nowMs - found.refilledAtMs) / this.#intervalMs);
    found.left = Math.min(found.left + earned, this.#burst);
    found.refilledAtMs =
      found.left === this.#burst ? nowMs : found.refilledAtMs + earned * this.#intervalMs;
    this.#byKey.delete(key);
    this.#byKey.set(key, found);
    if (this.#byKey.size > MAX_ALLOWANCES) this.#byKey.delete(this.#byKey.keys().next().value!);
    return found;
  }
}

/** Uses up one line, and returns how many were held back before it. */
function spend(allowance: Allowance): number {
  const { heldBack } = allowance;
  allowance.left--;
  allowance.heldBack = 0;
  return heldBack;
}

/** A caller's text stays short and on one line, also after a tool has decoded the JSON (N55). */
function tamed(details: AuditDetails): Record<string, unknown> {
  const tame = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.slice(0, MAX_LIST_LENGTH).map(tame);
    return typeof value === 'string' ? printableLine(value.slice(0, MAX_TEXT_LENGTH)) : value;
  };
  return Object.fromEntries(Object.entries(details).map(([name, value]) => [name, tame(value)]));
}
