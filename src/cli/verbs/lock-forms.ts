/**
 * How `omnikv entries` prints the operations on locks. Only `omnikv lock` and clients send them.
 */

import type { Acquire, Release, Renew } from '../../core/store/kv/operations/locks.ts';
import type { PrintedForm, WriteRequest } from '../syntax/verb.ts';

type RequestOf<O> = WriteRequest & { readonly operation: O };

export const ACQUIRE: PrintedForm<RequestOf<Acquire>> = {
  name: 'acquire',
  args: { name: { type: 'key', description: 'the lock' } },
  flags: {
    ttl: { type: 'ttl', description: 'how long the ticket lasts without a renewal' },
    limit: { type: 'count', description: 'how many tickets may hold a semaphore' },
    label: { type: 'text', description: 'the owner of the ticket' },
    noWait: { type: 'switch', description: 'do not join the queue' },
  },
  valuesOf: ({ operation: { name, ttlMs, limit, label, waits } }) => ({
    name,
    ttl: ttlMs,
    limit: limit === 1 ? undefined : limit,
    label: label === '' ? undefined : label,
    noWait: !waits,
  }),
};

export const RENEW = onTickets('renew');
export const RELEASE = onTickets('release');

function onTickets(name: string): PrintedForm<RequestOf<Renew | Release>> {
  return {
    name,
    args: { tickets: { type: 'keys', description: 'the ids of the tickets' } },
    flags: {},
    valuesOf: ({ operation }) => ({ tickets: operation.tickets.map(String) }),
  };
}
