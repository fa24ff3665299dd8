/**
 * acquire creates a ticket in a lock's queue, renew restarts the TTL of tickets, release ends them.
 * A ticket is one client's place in a lock's queue, as a holder or a waiter.
 */

import { DecodeFailure } from '../../../base/codec/decode-failure.ts';
import { utf8SizeBytes } from '../../../base/codec/utf8.ts';
import { MAX_KEY_BYTES } from '../../../base/limits.ts';
import { checkTtl } from '../model/expiry.ts';
import {
  COORDINATION_LEVEL,
  MAX_LABEL_BYTES,
  MAX_TICKETS,
  MAX_TICKETS_PER_OPERATION,
} from '../model/format-constants.ts';
import { checkKey, refuse, usage, type Violation } from '../model/validate.ts';
import { readKey, writeKey } from '../model/value-codec.ts';
import { decoded, type Declaration } from '../model/declaration.ts';

export interface Acquire {
  readonly kind: 'acquire';
  readonly name: string;
  /** 1 for a lock, more for a semaphore. */
  readonly limit: number;
  readonly ttlMs: number;
  readonly label: string;
  /** If the lock is taken, true joins the queue, and false gets the reply `busy`. */
  readonly waits: boolean;
}

interface OnTickets<Kind> {
  readonly kind: Kind;
  readonly tickets: readonly number[];
}

export type Renew = OnTickets<'renew'>;
export type Release = OnTickets<'release'>;

export type AcquireReply =
  | 'held'
  | 'waiting'
  | 'busy'
  | 'limitDiffers'
  | 'tooManyTickets'
  | 'quotaExceeded';
export type RenewReply = 'renewed';
export type ReleaseReply = 'released';

export const acquire: Declaration<Acquire> = {
  encodings: [
    {
      code: 11,
      level: COORDINATION_LEVEL,
      write: (writer, operation) => {
        refuse(checkAcquire(operation));
        writeKey(writer, operation.name);
        writer.uint(operation.limit);
        writer.uint(operation.ttlMs);
        writer.text(operation.label);
        writer.bool(operation.waits);
      },
      read: (reader) => {
        const operation: Acquire = {
          kind: 'acquire',
          name: readKey(reader),
          limit: reader.uint(),
          ttlMs: reader.uint(),
          label: reader.text(MAX_LABEL_BYTES, 'label'),
          waits: reader.bool(),
        };
        return decoded(operation, checkAcquire(operation));
      },
    },
  ],
  role: 'writer',
  keysOf: () => [],
  reachOf: ({ name }) => ({ names: [name] }),
  check: checkAcquire,
  mayGrow: () => true,
  ttlCount: () => 1,
};

export const renew = onTickets('renew', 12);
export const release = onTickets('release', 13);

function onTickets<Kind extends string>(kind: Kind, code: number): Declaration<OnTickets<Kind>> {
  return {
    encodings: [
      {
        code,
        level: COORDINATION_LEVEL,
        write: (writer, { tickets }) => {
          refuse(checkTickets(tickets));
          writer.uint(tickets.length);
          for (const ticket of tickets) writer.uint(ticket);
        },
        read: (reader) => {
          const length = reader.uintUpTo(MAX_TICKETS_PER_OPERATION, 'ticket count');
          if (length === 0) throw new DecodeFailure('no tickets');
          return { kind, tickets: Array.from({ length }, () => reader.uint()) };
        },
      },
    ],
    role: 'writer',
    keysOf: () => [],
    reachOf: ({ tickets }) => ({ names: [], tickets }),
    check: ({ tickets }) => checkTickets(tickets),
    mayGrow: () => false,
    ttlCount: () => (kind === 'renew' ? 1 : 0),
  };
}

export function checkTicketId(ticket: number): Violation | undefined {
  if (Number.isSafeInteger(ticket) && ticket >= 0) return undefined;
  return usage(`a ticket is a non-negative integer, not ${ticket}`);
}

function checkTickets(tickets: readonly number[]): Violation | undefined {
  if (tickets.length < 1 || tickets.length > MAX_TICKETS_PER_OPERATION) {
    return usage(
      `one operation names 1 to ${MAX_TICKETS_PER_OPERATION} tickets, not ${tickets.length}`,
    );
  }
  return tickets.map(checkTicketId).find((violation) => violation !== undefined);
}

function checkAcquire({ name, limit, ttlMs, label }: Acquire): Violation | undefined {
  if (checkKey(name) !== undefined) {
    const message = `the name of a lock is 1 to ${MAX_KEY_BYTES} bytes of UTF-8`;
    return { code: 'OMNIKV_INVALID_KEY', message };
  }
  if (!Number.isInteger(limit) || limit < 1 || limit > MAX_TICKETS) {
    return usage(`the limit of a semaphore is an integer from 1 to ${MAX_TICKETS}, not ${limit}`);
  }
  if ((utf8SizeBytes(label) ?? Infinity) > MAX_LABEL_BYTES) {
    return usage(`the label of a lock is at most ${MAX_LABEL_BYTES} bytes of UTF-8`);
  }
  return checkTtl(ttlMs);
}
