/**
 * The locks and semaphores: for each name, a queue of tickets in order of arrival. A ticket is one
 * client's place in that queue, as a holder or a waiter.
 *
 * Invariants: at most `limit` tickets of a name hold it; a ticket waits only while `limit` tickets
 * hold it; tickets begin to hold in the order of their ids; and a fence (fencing token) is the
 * index of the entry at which its ticket began to hold (B1).
 */

import { compareKeys, utf8SizeBytes } from '../../base/codec/utf8.ts';
import { expiryOfTtl, isDue, NO_EXPIRY, type Expiry } from './model/expiry.ts';
import { MAX_TICKETS, TICKET_OVERHEAD_BYTES } from './model/format-constants.ts';
import { stateOfTicket, type Ticket, type TicketState } from './model/ticket.ts';
import type { ReplyTo } from './operations/index.ts';
import type { Acquire } from './operations/locks.ts';
import { ExpiryQueue } from './table/expiry-queue.ts';

interface LiveTicket extends Ticket {
  expiry: Expiry;
  fence: number | undefined;
  /**
   * The number that identifies the ticket in the expiry queue. It differs between nodes, so no
   * replicated result may depend on it.
   */
  readonly slot: number;
}

interface Queue {
  readonly limit: number;
  readonly holders: Set<LiveTicket>;
  readonly waiters: Set<LiveTicket>;
}

export class Locks {
  /** The tickets, in order of id. */
  readonly #byId = new Map<number, LiveTicket>();
  readonly #queues = new Map<string, Queue>();
  readonly #bySlot: (LiveTicket | undefined)[] = [];
  readonly #freeSlots: number[] = [];
  readonly #onChange: (ticket: number) => void;
  #usedBytes = 0;
  readonly expiries = new ExpiryQueue({
    expiryOf: (slot) => this.#bySlot[slot]?.expiry ?? NO_EXPIRY,
    setExpiry: (slot, expiry) => {
      this.#bySlot[slot]!.expiry = expiry;
    },
  });

  /** `onChange` is called when a waiting ticket begins to hold its lock, and when a ticket ends. */
  constructor(onChange: (ticket: number) => void) {
    this.#onChange = onChange;
  }

  get ticketCount(): number {
    return this.#byId.size;
  }

  /** What the tickets count under the quota. */
  get usedBytes(): number {
    return this.#usedBytes;
  }

  stateOf(id: number): TicketState {
    return stateOfTicket(this.#byId.get(id));
  }

  nameOf(id: number): string | undefined {
    return this.#byId.get(id)?.name;
  }

  /**
   * Adds a ticket to the lock's queue, or replies why it cannot. `freeBytes` is the remaining
   * quota.
   */
  acquire(operation: Acquire, index: number, freeBytes: number): ReplyTo<Acquire> {
    const { name, limit, ttlMs, label, waits } = operation;
    const queue = this.#queues.get(name);
    if (queue !== undefined && queue.limit !== limit) {
      return { kind: 'limitDiffers', limit: queue.limit };
    }
    const isFree = queue === undefined || queue.holders.size < limit;
    if (!isFree && !waits) return { kind: 'busy' };
    if (this.#byId.size >= MAX_TICKETS) return { kind: 'tooManyTickets' };
    if (ticketBytes(operation) > freeBytes) return { kind: 'quotaExceeded' };
    const ahead = queue?.waiters.size ?? 0;
    const fence = isFree ? index : undefined;
    this.add({ id: index, name, limit, ttlMs, label, expiry: expiryOfTtl(ttlMs), fence });
    return isFree ? { kind: 'held', ticket: index } : { kind: 'waiting', ticket: index, ahead };
  }

  renew(id: number): TicketState {
    const ticket = this.#byId.get(id);
    if (ticket !== undefined) this.expiries.set(ticket.slot, expiryOfTtl(ticket.ttlMs));
    return stateOfTicket(ticket);
  }

  /** Returns how many of the tickets existed. All end before a waiter takes their place. */
  release(ids: readonly number[], index: number): number {
    const names = new Set<string>();
    let count = 0;
    for (const id of ids) {
      const ticket = this.#byId.get(id);
      if (ticket === undefined) continue;
      this.#remove(ticket);
      names.add(ticket.name);
      count += 1;
    }
    for (const name of names) this.#promote(name, index);
    return count;
  }

  /** Starts new TTLs and ends all tickets that are due, so that no dead waiter gets the lock. */
  advance(nowMs: number, index: number): void {
    const { expiries } = this;
    expiries.start(nowMs);
    const due: number[] = [];
    for (let slot = expiries.firstDue(nowMs); slot !== undefined; slot = expiries.firstDue(nowMs)) {
      due.push(this.#bySlot[slot]!.id);
      expiries.set(slot, NO_EXPIRY);
    }
    if (due.length > 0) this.release(due, index);
  }

  /** Whether a ticket that is due at this log time passes the test. */
  hasDue(nowMs: number, test: (ticket: Ticket) => boolean): boolean {
    if (this.expiries.firstDue(nowMs) === undefined) return false;
    for (const ticket of this.#byId.values()) {
      if (isDue(ticket.expiry, nowMs) && test(ticket)) return true;
    }
    return false;
  }

  /** Copies of all tickets, in order of id. */
  copyTickets(): readonly Ticket[] {
    return Array.from(this.#byId.values(), copyOf);
  }

  /** The first tickets of the locks under a prefix, by name and then in order of arrival. */
  list(prefix: string, limit: number): readonly Ticket[] {
    const names = [...this.#queues.keys()].filter((name) => name.startsWith(prefix));
    const tickets: Ticket[] = [];
    for (const name of names.sort(compareKeys)) {
      const { holders, waiters } = this.#queues.get(name)!;
      for (const ticket of [...holders, ...waiters]) {
        if (tickets.length === limit) return tickets;
        tickets.push(copyOf(ticket));
      }
    }
    return tickets;
  }

  /** Adds a new ticket, or one from a snapshot. Tickets are added in order of id. */
  add({ id, name, limit, ttlMs, label, expiry, fence }: Ticket): void {
    const slot = this.#freeSlots.pop() ?? this.#bySlot.length;
    const ticket: LiveTicket = { id, name, limit, ttlMs, label, expiry: NO_EXPIRY, fence, slot };
    let queue = this.#queues.get(name);
    if (queue === undefined) {
      queue = { limit, holders: new Set(), waiters: new Set() };
      this.#queues.set(name, queue);
    }
    (fence === undefined ? queue.waiters : queue.holders).add(ticket);
    this.#byId.set(id, ticket);
    this.#bySlot[slot] = ticket;
    this.expiries.set(slot, expiry);
    this.#usedBytes += ticketBytes(ticket);
  }

  #remove(ticket: LiveTicket): void {
    const queue = this.#queues.get(ticket.name)!;
    (ticket.fence === undefined ? queue.waiters : queue.holders).delete(ticket);
    this.#byId.delete(ticket.id);
    this.expiries.set(ticket.slot, NO_EXPIRY);
    this.#bySlot[ticket.slot] = undefined;
    this.#freeSlots.push(ticket.slot);
    this.#usedBytes -= ticketBytes(ticket);
    this.#onChange(ticket.id);
  }

  #promote(name: string, index: number): void {
    const { limit, holders, waiters } = this.#queues.get(name)!;
    for (const ticket of waiters) {
      if (holders.size >= limit) break;
      waiters.delete(ticket);
      holders.add(ticket);
      ticket.fence = index;
      this.#onChange(ticket.id);
    }
    if (holders.size === 0) this.#queues.delete(name);
  }
}

function copyOf({ id, name, limit, ttlMs, label, expiry, fence }: Ticket): Ticket {
  return { id, name, limit, ttlMs, label, expiry, fence };
}

export function ticketBytes({ name, label }: Pick<Ticket, 'name' | 'label'>): number {
  return TICKET_OVERHEAD_BYTES + utf8SizeBytes(name)! + utf8SizeBytes(label)!;
}
