/**
 * A transaction is one log entry: checks against the state before it, then statements in order,
 * each seeing the effects of those before it. Every value that it writes gets the entry's index as
 * version.
 */

import type { ByteReader } from '../../../base/codec/byte-reader.ts';
import type { ByteWriter } from '../../../base/codec/byte-writer.ts';
import { DecodeFailure } from '../../../base/codec/decode-failure.ts';
import { oneOf } from '../../../base/codec/fields.ts';
import { utf8SizeBytes } from '../../../base/codec/utf8.ts';
import { MAX_KEY_BYTES } from '../../../base/limits.ts';
import {
  checkCondition,
  conditionSizeBytes,
  readCondition,
  writeCondition,
  type Condition,
} from '../model/condition.ts';
import {
  COORDINATION_LEVEL,
  MAX_TRANSACTION_BYTES,
  MAX_TRANSACTION_CHECKS,
  MAX_TRANSACTION_KEYS,
} from '../model/format-constants.ts';
import { checkKey, refuse, type Violation } from '../model/validate.ts';
import { readKey, writeKey } from '../model/value-codec.ts';
import { valueSizeBytes } from '../model/value.ts';
import { decoded, type Declaration } from '../model/declaration.ts';
import { checkTicketId } from './locks.ts';
import { STATEMENTS, type Statement } from './statements.ts';

export type Check =
  | { readonly kind: 'key'; readonly key: string; readonly condition: Condition }
  /** Passes if the ticket (a client's place in a lock's queue) holds its lock. */
  | { readonly kind: 'held'; readonly ticket: number };

export interface Transaction<S extends Statement = Statement> {
  readonly kind: 'transaction';
  readonly checks: readonly Check[];
  readonly statements: readonly S[];
  /**
   * If a statement fails, `abort` discards all changes, and `continue` goes on without its effect.
   * A required read or a copy that exceeds a size limit aborts in both modes.
   */
  readonly onError: 'abort' | 'continue';
}

export type TransactionReply = 'committed' | 'checkFailed' | 'aborted' | 'quotaExceeded';

const onErrorField = oneOf({ abort: 1, continue: 2 }, 'error mode');
const checkKindField = oneOf({ key: 1, held: 2 }, 'check kind');

export const transaction: Declaration<Transaction> = {
  encodings: [{ code: 10, level: COORDINATION_LEVEL, write, read }],
  role: 'writer',
  keysOf,
  reachOf: (operation) => ({
    names: keysOf(operation),
    tickets: operation.checks.flatMap((check) => (check.kind === 'held' ? [check.ticket] : [])),
  }),
  check: (operation) => checkSize(operation) ?? checkParts(operation),
  mayGrow: ({ statements }) =>
    statements.some((statement) => STATEMENTS.declarationOf(statement).mayGrow(statement)),
  ttlCount: ({ statements }) =>
    statements.reduce((sum, each) => sum + STATEMENTS.declarationOf(each).ttlCount(each), 0),
};

function keysOf({ checks, statements }: Transaction): readonly string[] {
  const keys: string[] = [];
  for (const check of checks) if (check.kind === 'key') keys.push(check.key);
  for (const statement of statements) {
    if (statement.kind === 'delete') for (const key of statement.keys) keys.push(key);
    else if (statement.kind === 'copy') keys.push(statement.from, statement.key);
    else keys.push(statement.key);
  }
  return keys;
}

function write(writer: ByteWriter, operation: Transaction): void {
  refuse(checkSize(operation));
  onErrorField.write(writer, operation.onError);
  writer.uint(operation.checks.length);
  for (const check of operation.checks) {
    checkKindField.write(writer, check.kind);
    if (check.kind === 'held') writer.uint(check.ticket);
    else {
      writeKey(writer, check.key);
      writeCondition(writer, check.condition);
    }
  }
  writer.uint(operation.statements.length);
  for (const statement of operation.statements) STATEMENTS.write(writer, statement);
}

function read(reader: ByteReader): Transaction {
  const onError = onErrorField.read(reader);
  const checks: Check[] = [];
  for (let left = reader.uintUpTo(MAX_TRANSACTION_CHECKS, 'check count'); left > 0; left--) {
    checks.push(readCheck(reader));
  }
  const statements: Statement[] = [];
  for (let left = reader.uintUpTo(MAX_TRANSACTION_KEYS, 'statement count'); left > 0; left--) {
    statements.push(STATEMENTS.read(reader));
  }
  const operation: Transaction = { kind: 'transaction', checks, statements, onError };
  return decoded(operation, checkSize(operation));
}

function readCheck(reader: ByteReader): Check {
  if (checkKindField.read(reader) === 'held') return { kind: 'held', ticket: reader.uint() };
  const key = readKey(reader);
  const condition = readCondition(reader);
  if (condition === undefined) throw new DecodeFailure('a check without a condition');
  return { kind: 'key', key, condition };
}

function checkParts({ checks, statements }: Transaction): Violation | undefined {
  for (const check of checks) {
    const violation =
      check.kind === 'held'
        ? checkTicketId(check.ticket)
        : (checkKey(check.key) ?? checkCondition(check.condition));
    if (violation !== undefined) return violation;
  }
  for (const statement of statements) {
    const violation = STATEMENTS.declarationOf(statement).check(statement);
    if (violation !== undefined) return violation;
  }
  return undefined;
}

function checkSize(operation: Transaction): Violation | undefined {
  const { checks, statements } = operation;
  if (checks.length > MAX_TRANSACTION_CHECKS) {
    return tooLarge(`has ${checks.length} checks; the limit is ${MAX_TRANSACTION_CHECKS}`);
  }
  let keyCount = 0;
  let valueBytes = 0;
  for (const statement of statements) {
    keyCount += keyCountOf(statement);
    if (keyCount > MAX_TRANSACTION_KEYS) {
      return tooLarge(`has statements that name more than ${MAX_TRANSACTION_KEYS} keys together`);
    }
    valueBytes += valueBytesOf(statement);
  }
  // Measuring every key is slow, and pointless if even the longest valid keys would fit.
  if (checks.length === 0 && valueBytes + keyCount * MAX_KEY_BYTES <= MAX_TRANSACTION_BYTES)
    return undefined;
  const sizeBytes = transactionSizeBytes(operation);
  // A string without a UTF-8 form has an infinite size. `checkParts` reports that error.
  if (sizeBytes <= MAX_TRANSACTION_BYTES || sizeBytes === Infinity) return undefined;
  return tooLarge(
    `has ${sizeBytes} bytes of keys and values; the limit is ${MAX_TRANSACTION_BYTES}`,
  );
}

/** What a statement counts towards `MAX_TRANSACTION_KEYS`. */
export function keyCountOf(statement: Statement): number {
  if (statement.kind === 'delete') return statement.keys.length;
  return statement.kind === 'copy' ? 2 : 1;
}

/** The bytes of the keys and values in the transaction. */
export function transactionSizeBytes(operation: Transaction): number {
  let sizeBytes = 0;
  for (const key of keysOf(operation)) sizeBytes += utf8SizeBytes(key) ?? Infinity;
  for (const check of operation.checks) {
    if (check.kind === 'key') sizeBytes += conditionSizeBytes(check.condition);
  }
  for (const statement of operation.statements) sizeBytes += valueBytesOf(statement);
  return sizeBytes;
}

function valueBytesOf(statement: Statement): number {
  switch (statement.kind) {
    case 'put':
      return valueSizeBytes(statement.value) + conditionSizeBytes(statement.condition);
    case 'compareAndSet':
      return valueSizeBytes(statement.expected) + valueSizeBytes(statement.replacement);
    case 'delete':
    case 'touch':
      return conditionSizeBytes(statement.condition);
    case 'guard':
      return statement.test.kind === 'sameBytes' ? valueSizeBytes(statement.test.value) : 0;
    case 'add':
    case 'copy':
    case 'prolong':
    case 'increment':
    case 'decrement':
    case 'read':
      return 0;
  }
}

function tooLarge(problem: string): Violation {
  return { code: 'OMNIKV_TRANSACTION_TOO_LARGE', message: `the transaction ${problem}` };
}
