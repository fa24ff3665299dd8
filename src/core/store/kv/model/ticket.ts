/**
 * A ticket is one client's place in a lock's queue, as a holder or a waiter. The queue is in order
 * of arrival. The first `limit` tickets hold the lock.
 */

import { optional, uint, type Fields } from '../../../base/codec/fields.ts';
import type { Expiry } from './expiry.ts';
import { MAX_LABEL_BYTES } from './format-constants.ts';
import { keyField } from './value-codec.ts';

export interface Ticket {
  /** The log index of the `acquire` that created it. */
  readonly id: number;
  /** The name of the lock. Locks and keys have separate namespaces. */
  readonly name: string;
  /** How many tickets may hold the lock at once. All tickets of one lock have the same limit. */
  readonly limit: number;
  readonly ttlMs: number;
  /** Free text that tells an operator which client owns the ticket. */
  readonly label: string;
  readonly expiry: Expiry;
  /**
   * The fencing token: the log index at which the ticket began to hold the lock; undefined while it
   * waits (B1).
   */
  readonly fence: number | undefined;
}

export type TicketState =
  | { readonly kind: 'held'; readonly fence: number }
  | { readonly kind: 'waiting' }
  /** The ticket was released, has expired, or never existed. */
  | { readonly kind: 'gone' };

export function stateOfTicket(found: Ticket | undefined): TicketState {
  if (found === undefined) return { kind: 'gone' };
  return found.fence === undefined ? { kind: 'waiting' } : { kind: 'held', fence: found.fence };
}

/**
 * The encoding of a ticket without its expiry, which snapshots and responses express differently.
 */
export const TICKET_FIELDS: Fields<Omit<Ticket, 'expiry'>> = {
  id: uint,
  name: keyField,
  limit: uint,
  ttlMs: uint,
  label: {
    write: (writer, label) => writer.text(label),
    read: (reader) => reader.text(MAX_LABEL_BYTES, 'label'),
  },
  fence: optional(uint),
};
