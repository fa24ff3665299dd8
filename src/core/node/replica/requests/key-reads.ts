/**
 * Builds the responses to `get`, `getMany` and `locks`. Their remaining TTLs come from the leader's
 * clock (V7).
 */

import { valueSizeBytes, type Value } from '../../../store/kv/model/value.ts';
import type { WrongType } from '../../../store/kv/operations/replies.ts';
import { MAX_LISTED_TICKETS, MAX_READ_BYTES, MAX_VALUE_BYTES } from '../../../base/limits.ts';
import type { ServerReplyBody, ValueWithTtl } from '../../../store/wire/client-messages.ts';
import type { RequestOf } from '../../../store/wire/requests.ts';
import type { StateMachine } from '../ports/state-machine.ts';
import type { LogClock } from '../time/log-clock.ts';

interface Sources {
  readonly stateMachine: StateMachine;
  readonly logClock: Pick<LogClock, 'timeLeftMs'>;
}

const NO_VALUE: Value = { kind: 'bytes', value: new Uint8Array(0) };

const TYPE_NAMES: Partial<Record<string, string>> = {
  zset: 'sorted set',
  string: `string of more than ${MAX_VALUE_BYTES} bytes`,
};

/** The response to a read or write of a Redis collection or large string. All releases know its error id. */
export function rejectWrongType({ key, type }: WrongType, isRead = false): ServerReplyBody {
  const name = TYPE_NAMES[type] ?? type;
  const remedy = isRead ? '' : '; use a Redis client, or delete the key first';
  const message = `key ${JSON.stringify(key)} holds a Redis ${name}${remedy}`;
  return { kind: 'refused', code: 'OMNIKV_INVALID_KEY', message, leader: 0 };
}

export function readOne({ store, appliedIdx }: StateMachine, key: string): ServerReplyBody {
  const found = store.get(key);
  const wrongType = found === undefined ? store.wrongTypeOf(key) : undefined;
  return wrongType === undefined
    ? { kind: 'value', found, appliedIdx }
    : rejectWrongType(wrongType, true);
}

export function readMany(
  { stateMachine, logClock }: Sources,
  { keys, omitsValues }: RequestOf<'getMany'>,
): ServerReplyBody {
  const found: (ValueWithTtl | undefined)[] = [];
  let sizeBytes = 0;
  stateMachine.store.readKeysAhead(keys);
  for (const key of keys) {
    const stored = stateMachine.store.get(key);
    const wrongType = stored === undefined ? stateMachine.store.wrongTypeOf(key) : undefined;
    if (wrongType !== undefined) return rejectWrongType(wrongType, true);
    const value = omitsValues || stored === undefined ? NO_VALUE : stored.value;
    sizeBytes += valueSizeBytes(value);
    if (sizeBytes > MAX_READ_BYTES) {
      const message = `the values of one read have more than ${MAX_READ_BYTES} bytes together; read fewer keys at a time`;
      return { kind: 'refused', code: 'OMNIKV_TRANSACTION_TOO_LARGE', message, leader: 0 };
    }
    const ttlMs = stored && logClock.timeLeftMs(stateMachine.store.expiryOf(key));
    found.push(stored && { version: stored.version, value, ttlMs });
  }
  return { kind: 'values', found, appliedIdx: stateMachine.appliedIdx };
}

export function listLocks({ stateMachine, logClock }: Sources, prefix: string): ServerReplyBody {
  const all = stateMachine.store.listTickets(prefix, MAX_LISTED_TICKETS + 1);
  const tickets = all
    .slice(0, MAX_LISTED_TICKETS)
    .map(({ expiry, ...ticket }) => ({ ...ticket, timeLeftMs: logClock.timeLeftMs(expiry)! }));
  return { kind: 'tickets', tickets, hasMore: all.length > tickets.length };
}
