/**
 * Executes a statement: an operation on keys, sent alone or as part of a transaction. A statement
 * that fails changes nothing.
 */

import { isMet, type Condition } from '../model/condition.ts';
import { MAX_TTL_MS } from '../model/format-constants.ts';
import type { KeySpace } from '../model/key-space.ts';
import { isEqualValue, isU64, type Value } from '../model/value.ts';
import { executeOldStatement } from '../old-logs/execute.ts';
import type { CompareAndSet } from '../operations/compare-and-set.ts';
import type { Decrement, Increment } from '../operations/counters.ts';
import type { Delete } from '../operations/delete.ts';
import type { ReplyTo, Statement } from '../operations/index.ts';
import type { Put } from '../operations/put.ts';
import type { StatementReply } from '../operations/replies.ts';
import type { Touch } from '../operations/touch.ts';

type ConditionFailed = Extract<StatementReply, { kind: 'conditionFailed' }>;

const ZERO: Value = { kind: 'u64', value: 0n };

/**
 * `index` is that of the log entry, and becomes the version of every value that is written. `nowMs`
 * is the replicated time, which only statements of transactions use.
 */
export function executeStatement(
  keys: KeySpace,
  statement: Statement,
  index: number,
  nowMs = 0,
): StatementReply {
  switch (statement.kind) {
    case 'put':
      return put(keys, statement, index);
    case 'delete':
      return remove(keys, statement, index);
    case 'increment':
    case 'decrement':
      return count(keys, statement, index);
    case 'compareAndSet':
      return compareAndSet(keys, statement, index);
    case 'touch':
      return touch(keys, statement);
    case 'read':
      return {
        kind: 'found',
        actual: keys.get(statement.key),
        // The encoding of this reply, which is stored and hashed, holds no longer TTL.
        expiry: Math.max(keys.expiryOf(statement.key), -MAX_TTL_MS),
      };
    case 'guard':
    case 'add':
    case 'copy':
    case 'prolong':
      return executeOldStatement(keys, statement, index, nowMs);
  }
}

function failureOf(
  keys: KeySpace,
  key: string,
  condition: Condition | undefined,
): ConditionFailed | undefined {
  if (condition === undefined) return undefined;
  const actual = keys.get(key);
  return isMet(condition, actual) ? undefined : { kind: 'conditionFailed', actual };
}

function put(keys: KeySpace, { key, value, condition, ttlMs }: Put, index: number): ReplyTo<Put> {
  const failure = failureOf(keys, key, condition);
  if (failure !== undefined) return failure;
  keys.set(key, value, index, ttlMs);
  return { kind: 'stored', version: index };
}

function remove(keys: KeySpace, operation: Delete, index: number): ReplyTo<Delete> {
  const failure = failureOf(keys, operation.keys[0]!, operation.condition);
  if (failure !== undefined) return failure;
  let removed = 0;
  for (const key of operation.keys) if (keys.remove(key, index)) removed += 1;
  return { kind: 'deleted', count: removed };
}

function count(
  keys: KeySpace,
  { kind, key, by }: Increment | Decrement,
  index: number,
): ReplyTo<Increment | Decrement> {
  const old = keys.get(key)?.value ?? ZERO;
  if (old.kind !== 'u64') return { kind: 'notANumber' };
  const value = kind === 'increment' ? old.value + by : old.value - by;
  if (!isU64(value)) return { kind: value < 0n ? 'underflow' : 'overflow' };
  keys.set(key, { kind: 'u64', value }, index, 'keep');
  return { kind: 'number', value, version: index };
}

function compareAndSet(
  keys: KeySpace,
  { key, expected, replacement }: CompareAndSet,
  index: number,
): ReplyTo<CompareAndSet> {
  const actual = keys.get(key);
  if (actual === undefined || !isEqualValue(actual.value, expected)) {
    return { kind: 'conditionFailed', actual };
  }
  keys.set(key, replacement, index, 'keep');
  return { kind: 'swapped', version: index };
}

function touch(keys: KeySpace, { key, ttlMs, condition }: Touch): ReplyTo<Touch> {
  return failureOf(keys, key, condition) ?? { kind: 'touched', exists: keys.touch(key, ttlMs) };
}
