/**
 * The order in which the leader serves Redis users (G28).
 *
 * Each user has an account of the work that it has used lately, and the smallest account goes first.
 * Accounts decay, so a user that is passed over moves up until it is served. The commands with which
 * a gateway keeps itself running go before all others.
 */

import { headOfBatch } from '../engine/batch/batch.ts';
import { HIDDEN } from '../engine/batch/hidden-commands.ts';
import { findCommand } from '../engine/commands/table.ts';
import { DEFAULT_REDIS_WORK_LIMIT } from '../../../core/base/limits.ts';

const HALF_LIFE_MS = 10_000;
/** Accounts decay in steps, which keeps the arithmetic off the path of a command. */
const DECAY_STEP_MS = 250;
/** An account with less work is forgotten. */
const MIN_WORK = 1_000;
const LOWERED_CEILING_MS = 60_000;
/** A user whose account exceeds this is the first to be rejected when the queues are full. */
const COSTLY_WORK = DEFAULT_REDIS_WORK_LIMIT / 10;

/** The serial number of a user's credential, 0 for a local gateway's own, or `GATEWAYS`. */
export type Account = number;

const GATEWAYS: Account = -1;
/** These hidden commands do a client's work, and not a gateway's own. */
const FOR_CLIENTS = new Set([HIDDEN.load.name, HIDDEN.measureKeys.name]);

/** `serial` is that of the gateway's credential, whose rights user 0 has. */
export function accountOfUser(serial: number | undefined, user: number): Account {
  return user === 0 ? (serial ?? 0) : user;
}

/** A batch waits for the user of its first unit, because only that unit is certain to run. */
export function accountOfBatch(
  serial: number | undefined,
  batch: Uint8Array,
  isLong = false,
): Account {
  const { user, name } = headOfBatch(batch);
  const isForClient = FOR_CLIENTS.has(name);
  const isOwn = user === 0 && !isForClient && findCommand(name)?.isInternal === true;
  // The account of the gateways is never charged, so it gives no long command a turn.
  return isOwn && !isLong ? GATEWAYS : accountOfUser(serial, user);
}

export class UserQueue {
  readonly #nowMs: () => number;
  readonly #usedWork = new Map<Account, number>();
  readonly #loweredUntilMs = new Map<Account, number>();
  #decayedAtMs: number;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
    this.#decayedAtMs = nowMs();
  }

  charge(account: Account, work: number): void {
    this.#usedWork.set(account, this.usedWorkOf(account) + work);
  }

  usedWorkOf(account: Account): number {
    return this.#usedWork.get(account) ?? 0;
  }

  isCostly(account: Account): boolean {
    return this.usedWorkOf(account) > COSTLY_WORK;
  }

  /** Call this before the accounts are compared. */
  decay(): void {
    const nowMs = this.#nowMs();
    if (nowMs - this.#decayedAtMs < DECAY_STEP_MS) return;
    const factor = 0.5 ** ((nowMs - this.#decayedAtMs) / HALF_LIFE_MS);
    this.#decayedAtMs = nowMs;
    for (const [account, work] of this.#usedWork) {
      if (work * factor < MIN_WORK) this.#usedWork.delete(account);
      else this.#usedWork.set(account, work * factor);
    }
    for (const [account, untilMs] of this.#loweredUntilMs) {
      if (untilMs <= nowMs) this.#loweredUntilMs.delete(account);
    }
  }

  /** For a minute, the user's commands earn no work beyond their fixed budget. */
  lowerCeiling(account: Account): void {
    this.#loweredUntilMs.set(account, this.#nowMs() + LOWERED_CEILING_MS);
  }

  hasLoweredCeiling(account: Account): boolean {
    return this.#nowMs() < (this.#loweredUntilMs.get(account) ?? -Infinity);
  }
}
