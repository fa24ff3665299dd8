/**
 * Keeps all tickets of a handle alive, with one log entry for every 1,024 of them. A ticket is
 * one client's place in a lock's queue, as a holder or a waiter. It expires unless it is renewed
 * within its TTL, so a dead waiter leaves the queue too.
 */

import { MAX_TICKETS_PER_OPERATION } from '../../store/kv/model/format-constants.ts';
import type { TicketState } from '../../store/kv/model/ticket.ts';
import type { Sender } from '../client.ts';
import { ClusterReplacedError } from '../dispatch/cluster-replacement.ts';
import type { ClientPorts } from '../dispatch/connector.ts';
import { Alarm } from './alarm.ts';
import { persistent } from './persistent.ts';

/**
 * A ticket is renewed after a third of its TTL, or after a quarter if the TTL is at least this long.
 * A TTL of 10 s then outlasts the first renewal that waits for two syncs of 3 s (E13).
 */
const LONG_TTL_MS = 5_000;
/**
 * On distant hosts, a round is due before the last one is confirmed. Rounds that waited for each
 * other would leave two full latencies between a send and the next confirmation.
 */
const MAX_ROUNDS = 2;
/** The pause after a renewal that the cluster rejected. */
const RETRY_MS = 50;
/**
 * An attempt may take half of the TTL, within these bounds. That is enough for the two round trips
 * of a relayed write, and still ends the wait for a leader that has lost its quorum.
 */
const MIN_ATTEMPT_MS = 250;
const MAX_ATTEMPT_MS = 1_000;
/**
 * While a round takes longer than this, as on slow disks, extra rounds follow it. Each confirmation
 * is then soon followed by another. An extra round has an idempotency key, because opening a session
 * would double its time (E13).
 */
const SLOW_ROUND_MS = 500;
const EXTRA_ROUNDS_PER_TTL = 8;

export interface Renewable {
  /** The name of the lock. */
  readonly name: string;
  readonly ttlMs: number;
  /** When the last confirmed acquire or renewal was sent. The TTL cannot have started earlier. */
  readonly confirmedAtMs: number;
  renewed(state: TicketState, sentAtMs: number): void;
  /** The cluster that has the ticket was replaced, so no renewal will be confirmed. */
  replaced(cause: ClusterReplacedError): void;
}

export class Renewals {
  readonly #sender: Sender;
  readonly #ports: ClientPorts;
  readonly #owners = new Map<number, Renewable>();
  readonly #alarm: Alarm;
  /** Each controller aborts one round of renewals that is in flight. */
  readonly #rounds = new Set<AbortController>();
  readonly #extraAlarm: Alarm;
  readonly #extraRounds = new Set<AbortController>();

  constructor(sender: Sender, ports: ClientPorts) {
    this.#sender = sender;
    this.#ports = ports;
    this.#alarm = new Alarm(ports, () => this.#renewAll());
    this.#extraAlarm = new Alarm(ports, () => this.#renewAgain());
  }

  add(ticket: number, owner: Renewable): void {
    this.#owners.set(ticket, owner);
    const atMs = dueAtMs(owner);
    if (this.#rounds.size < MAX_ROUNDS && atMs < this.#alarm.atMs) this.#alarm.set(atMs);
  }

  remove(ticket: number): void {
    this.#owners.delete(ticket);
    if (this.#owners.size > 0) return;
    // A pending timer or call would keep the process alive.
    this.#alarm.clear();
    this.#extraAlarm.clear();
    for (const round of [...this.#rounds, ...this.#extraRounds]) round.abort();
  }

  get #shortestTtlMs(): number {
    let ttlMs = Infinity;
    for (const owner of this.#owners.values()) ttlMs = Math.min(ttlMs, owner.ttlMs);
    return ttlMs;
  }

  #renewAll(): void {
    const round = new AbortController();
    this.#rounds.add(round);
    const periodMs = periodMsOf(this.#shortestTtlMs);
    if (this.#rounds.size < MAX_ROUNDS) this.#alarm.setAfter(periodMs);
    if (this.#rounds.size === 1 && periodMs > SLOW_ROUND_MS) {
      this.#extraAlarm.setAfter(SLOW_ROUND_MS);
    }
    this.#send(round, { isOneShot: false }, (pauseMs) => {
      this.#rounds.delete(round);
      if (this.#rounds.size === 0) this.#extraAlarm.clear();
      this.#scheduleNext(pauseMs);
    });
  }

  #renewAgain(): void {
    const periodMs = this.#shortestTtlMs / EXTRA_ROUNDS_PER_TTL;
    this.#extraAlarm.setAfter(Math.max(periodMs, SLOW_ROUND_MS));
    if (this.#extraRounds.size >= EXTRA_ROUNDS_PER_TTL) return;
    const round = new AbortController();
    this.#extraRounds.add(round);
    this.#send(round, { isOneShot: true }, () => this.#extraRounds.delete(round));
  }

  /** Renews all tickets, and calls `done` with the pause that the next round must leave. */
  #send(
    round: AbortController,
    { isOneShot }: { readonly isOneShot: boolean },
    done: (pauseMs: number) => void,
  ): void {
    const all = [...this.#owners.keys()];
    const attemptMs = Math.min(Math.max(this.#shortestTtlMs / 2, MIN_ATTEMPT_MS), MAX_ATTEMPT_MS);
    const readableKey = this.#owners.get(all[0]!)?.name;
    const options = { ...persistent(round.signal, attemptMs), isOneShot, readableKey };
    const sentAtMs = this.#ports.clock.nowMs();
    let openCount = Math.ceil(all.length / MAX_TICKETS_PER_OPERATION);
    let pauseMs = 0;
    const finish = (): void => {
      openCount -= 1;
      if (openCount === 0) done(pauseMs);
    };
    for (let from = 0; from < all.length; from += MAX_TICKETS_PER_OPERATION) {
      const tickets = all.slice(from, from + MAX_TICKETS_PER_OPERATION);
      this.#sender.send({ kind: 'renew', tickets }, options, {
        resolve: ({ states }) => {
          states.forEach((state, at) => this.#owners.get(tickets[at]!)?.renewed(state, sentAtMs));
          finish();
        },
        reject: (error) => {
          if (error instanceof ClusterReplacedError)
            for (const ticket of tickets) this.#owners.get(ticket)?.replaced(error);
          pauseMs = RETRY_MS;
          finish();
        },
      });
    }
  }

  #scheduleNext(pauseMs: number): void {
    let atMs = Infinity;
    for (const owner of this.#owners.values()) atMs = Math.min(atMs, dueAtMs(owner));
    this.#alarm.set(Math.max(atMs, this.#ports.clock.nowMs() + pauseMs));
  }
}

function dueAtMs({ confirmedAtMs, ttlMs }: Renewable): number {
  return confirmedAtMs + periodMsOf(ttlMs);
}

function periodMsOf(ttlMs: number): number {
  return ttlMs / (ttlMs >= LONG_TTL_MS ? 4 : 3);
}
