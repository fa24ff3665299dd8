/**
 * Every write that a log entry can carry. A new operation is a file in this folder and an entry in
 * the table below; the compiler then reports each other table that lacks it.
 */

import type { ByteReader } from '../../../base/codec/byte-reader.ts';
import type { ByteWriter } from '../../../base/codec/byte-writer.ts';
import type { Reach, Role } from '../model/rights.ts';
import type { Violation } from '../model/validate.ts';
import { access, type Access, type AccessReply } from './access.ts';
import type { CompareAndSetReply } from './compare-and-set.ts';
import type { DecrementReply, IncrementReply } from './counters.ts';
import { OperationTable, type Declarations } from '../model/declaration.ts';
import type { DeleteReply } from './delete.ts';
import {
  acquire,
  release,
  renew,
  type Acquire,
  type AcquireReply,
  type Release,
  type ReleaseReply,
  type Renew,
  type RenewReply,
} from './locks.ts';
import { apply, enroll, type Apply, type Enroll } from './machine.ts';
import type { PutReply } from './put.ts';
import { redis, type RedisBatch } from './redis.ts';
import type { OperationReply } from './replies.ts';
import { setQuota, type SetQuota, type SetQuotaReply } from './set-quota.ts';
import { KEY_OPERATIONS, STATEMENTS, type KeyOperation } from './statements.ts';
import type { TouchReply } from './touch.ts';
import { transaction, type Transaction, type TransactionReply } from './transaction.ts';

export type { Condition } from '../model/condition.ts';
export type { BasicStatement, KeyOperation, Statement } from './statements.ts';
export type { Check, Transaction } from './transaction.ts';

export type Operation =
  | KeyOperation
  | Transaction
  | Acquire
  | Renew
  | Release
  | SetQuota
  | Access
  | Apply
  | Enroll
  | RedisBatch;

/** The operations that the application executes. The state machine itself keeps the access state. */
export type ApplicationOperation = Exclude<Operation, Access | RedisBatch>;

export type StoreOperation = Exclude<ApplicationOperation, Apply | Enroll>;

interface ReplyKinds {
  put: PutReply;
  delete: DeleteReply;
  increment: IncrementReply;
  decrement: DecrementReply;
  compareAndSet: CompareAndSetReply;
  touch: TouchReply;
  transaction: TransactionReply;
  acquire: AcquireReply;
  renew: RenewReply;
  release: ReleaseReply;
  setQuota: SetQuotaReply;
  access: AccessReply;
  apply: 'applied' | 'threw' | 'threwValue';
  enroll: 'enrolled';
  redis: 'redisResults';
}

/** The replies that an operation can get. */
export type ReplyTo<O extends Operation> = Extract<OperationReply, { kind: ReplyKinds[O['kind']] }>;

export const DECLARATIONS: Declarations<Operation> = {
  ...KEY_OPERATIONS,
  transaction,
  acquire,
  renew,
  release,
  setQuota,
  access,
  apply,
  enroll,
  redis,
};

const OPERATIONS = new OperationTable<Operation>(DECLARATIONS);

/** The keys that the operation reads or writes. The names of locks are not keys. */
export function keysOf(operation: Operation): readonly string[] {
  return OPERATIONS.declarationOf(operation).keysOf(operation);
}

/** The least role that may send the operation. */
export function roleOf(operation: Operation): Role {
  return OPERATIONS.declarationOf(operation).role;
}

/** The keys, locks and tickets that the operation reads or changes. */
export function reachOf(operation: Operation): Reach {
  const declaration = OPERATIONS.declarationOf(operation);
  return declaration.reachOf?.(operation) ?? { names: declaration.keysOf(operation) };
}

/** Validates an operation. Clients do not send an invalid one, nor do servers propose it (R5). */
export function checkOperation(operation: Operation): Violation | undefined {
  return OPERATIONS.declarationOf(operation).check(operation);
}

/** The feature level (the version of the log's format) that the operation needs. */
export function levelOf(operation: Operation): number {
  let { level } = OPERATIONS.encodingOf(operation);
  if (operation.kind !== 'transaction') return level;
  for (const statement of operation.statements) {
    level = Math.max(level, STATEMENTS.encodingOf(statement).level);
  }
  return level;
}

export function mayGrow(operation: Operation): boolean {
  return OPERATIONS.declarationOf(operation).mayGrow(operation);
}

export function ttlCountOf(operation: Operation): number {
  return OPERATIONS.declarationOf(operation).ttlCount(operation);
}

export function writeOperation(writer: ByteWriter, operation: Operation): void {
  OPERATIONS.write(writer, operation);
}

export function readOperation(reader: ByteReader): Operation {
  return OPERATIONS.read(reader);
}
