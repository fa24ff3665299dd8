/** Builds the statements that commands consist of, and interprets their replies. */

import { assert } from '../../assert.js';
import type { TtlChange } from '../../kv/model/expiry.js';
import { MAX_TTL_MS } from '../../kv/model/format-constants.js';
import type { Value } from '../../kv/model/value.js';
import type { GuardTest } from '../../kv/operations/guard.js';
import type { Statement } from '../../kv/operations/index.js';
import type { StatementReply } from '../../kv/operations/replies.js';
import type { ValueWithTtl } from '../../wire/client-messages.js';
import type { ByteString } from '../../codec/byte-string.js';
import { errorReply, OK, type Reply } from '../../keyspace/model/reply.js';
import { bytesOf } from './arguments.js';
import { NOT_AN_INTEGER } from '../../keyspace/model/errors.js';

type Replies = readonly StatementReply[];

export const EXISTS: GuardTest = { kind: 'present' };
export const HAS_TTL: GuardTest = { kind: 'expiresWithin', ms: MAX_TTL_MS };

export function read(key: string): Statement {
  return { kind: 'read', key, isRequired: true };
}

/** A TTL of 0 means that the expiry has passed already, so the statement deletes the key. */
export function put(key: string, value: Value, ttlMs?: TtlChange): Statement {
  return ttlMs === 0 ? remove(key) : { kind: 'put', key, value, condition: undefined, ttlMs };
}

/** A TTL of 0 deletes the key, and undefined makes it permanent. */
export function setTtl(key: string, ttlMs: number | undefined): Statement {
  return ttlMs === 0 ? remove(key) : { kind: 'touch', key, ttlMs, condition: undefined };
}

export function remove(key: string): Statement {
  return { kind: 'delete', keys: [key] };
}

/** If the addition fails, the next `skips` statements do not run. */
export function add(key: string, by: bigint, skips = 0): Statement {
  return { kind: 'add', key, by, skips };
}

/** The next `count` statements run only if the key passes the test. */
export function onlyIf(key: string, test: GuardTest, count = 1): Statement {
  return { kind: 'guard', key, test, isNegated: false, skips: count };
}

/** The next `count` statements run only if the key fails the test. */
export function unless(key: string, test: GuardTest, count = 1): Statement {
  return { kind: 'guard', key, test, isNegated: true, skips: count };
}

/** Asks whether the key exists. */
export function probe(key: string): Statement {
  return onlyIf(key, EXISTS, 0);
}

/** Asks how long the key has left. */
export function probeTtl(key: string): Statement {
  return onlyIf(key, HAS_TTL, 0);
}

/** The reply that a `read`, `probe` or `probeTtl` would have had in a transaction. */
export function replyOfRead(statement: Statement, found: ValueWithTtl | undefined): StatementReply {
  if (statement.kind !== 'guard') return { kind: 'found', actual: found, expiry: 0 };
  const exists = found !== undefined;
  const ttlMs = found?.ttlMs;
  const isMet = statement.test.kind === 'present' ? exists : ttlMs !== undefined;
  return { kind: 'guarded', isMet, exists, ttlMs };
}

export function okReply(): Reply {
  return OK;
}

export function valueAt(replies: Replies, at: number): ByteString | null {
  const reply = replies[at]!;
  assert(reply.kind === 'found', 'a required read returns its value');
  return reply.actual === undefined ? null : bytesOf(reply.actual.value);
}

/**
 * The TTL that an `onlyIf` or `unless` found, as PTTL gives it: -2 for a missing key, and -1 for a
 * permanent one.
 */
export function ttlAt(replies: Replies, at: number): number {
  const reply = replies[at]!;
  assert(reply.kind === 'guarded', 'a guard that ran reports on its key');
  return reply.exists ? (reply.ttlMs ?? -1) : -2;
}

export function existsAt(replies: Replies, at: number): boolean {
  return ttlAt(replies, at) !== -2;
}

/** The result of an `add`, or its error. */
export function sumAt(replies: Replies, at: number): Reply {
  const reply = replies[at]!;
  if (reply.kind === 'integer') return reply.value;
  if (reply.kind === 'notANumber') return errorReply(NOT_AN_INTEGER);
  return errorReply('ERR increment or decrement would overflow');
}

/** How many keys a put, copy, delete or change of a TTL has affected; 0 if it was skipped. */
export function countAt(replies: Replies, at: number): number {
  const reply = replies[at]!;
  if (reply.kind === 'deleted') return reply.count;
  return reply.kind === 'stored' || (reply.kind === 'touched' && reply.exists) ? 1 : 0;
}

export function wasSkipped(replies: Replies, at: number): boolean {
  return replies[at]!.kind === 'skipped';
}
