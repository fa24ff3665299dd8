/**
 * The operations on keys, which are the statements of a transaction. A `KeyOperation` may also be
 * sent alone.
 */

import { COORDINATION_LEVEL, NETWORK_LEVEL } from '../model/format-constants.ts';
import { checkKey } from '../model/validate.ts';
import { readKey, writeKey } from '../model/value-codec.ts';
import { compareAndSet, type CompareAndSet } from './compare-and-set.ts';
import { decrement, increment, type Decrement, type Increment } from './counters.ts';
import {
  OperationTable,
  type Declaration,
  type Declarations,
  type Encoding,
} from '../model/declaration.ts';
import { deletion, type Delete } from './delete.ts';
import { guard, type Guard } from '../old-logs/guard.ts';
import { put, type Put } from './put.ts';
import {
  add,
  copy,
  prolong,
  type Add,
  type Copy,
  type Prolong,
} from '../old-logs/redis-statements.ts';
import { touch, type Touch } from './touch.ts';

export type KeyOperation = Put | Delete | Increment | Decrement | CompareAndSet | Touch;

/** Returns a key's value as the preceding statements left it. Valid only in a transaction. */
export interface Read {
  readonly kind: 'read';
  readonly key: string;
  /** If the value does not fit the reply, the transaction aborts whatever its `onError` says. */
  readonly isRequired?: true;
}

/** The statements that the command line and the TypeScript client can express. */
export type BasicStatement = KeyOperation | Read;

export type Statement = BasicStatement | Guard | Add | Copy | Prolong;

export const KEY_OPERATIONS: Declarations<KeyOperation> = {
  put,
  delete: deletion,
  increment,
  decrement,
  compareAndSet,
  touch,
};

const plainRead: Encoding<Read> = {
  code: 9,
  level: COORDINATION_LEVEL,
  write: (writer, { key }) => writeKey(writer, key),
  read: (reader) => ({ kind: 'read', key: readKey(reader) }),
};

/** Only the Redis gateway of release 0.2.0 sent this, with the statements in kv/old-logs/. */
const requiredRead: Encoding<Read> = {
  code: 47,
  level: NETWORK_LEVEL,
  write: (writer, { key }) => writeKey(writer, key),
  read: (reader) => ({ kind: 'read', key: readKey(reader), isRequired: true }),
};

const read: Declaration<Read> = {
  encodings: [plainRead, requiredRead],
  encodingOf: ({ isRequired }) => (isRequired === true ? requiredRead : plainRead),
  role: 'writer',
  keysOf: ({ key }) => [key],
  check: ({ key }) => checkKey(key),
  mayGrow: () => false,
  ttlCount: () => 0,
};

export const STATEMENTS = new OperationTable<Statement>({
  ...KEY_OPERATIONS,
  read,
  guard,
  add,
  copy,
  prolong,
});

/**
 * Whether the statement's effect depends on the replicated time. The leader appends a clock entry,
 * which advances that time, before such a statement, because the last one may be seconds old (V11).
 */
export function readsClock(statement: Statement): boolean {
  if (statement.kind === 'guard') return statement.test.kind === 'expiresWithin';
  return statement.kind === 'copy' || statement.kind === 'prolong';
}
