/** The operations on keys, which a client may send alone or as the statements of a transaction. */

import { COORDINATION_LEVEL } from '../model/format-constants.js';
import { checkKey } from '../model/validate.js';
import { readKey, writeKey } from '../model/value-codec.js';
import { compareAndSet, type CompareAndSet } from './compare-and-set.js';
import { decrement, increment, type Decrement, type Increment } from './counters.js';
import { OperationTable, type Declaration, type Declarations } from './declaration.js';
import { deletion, type Delete } from './delete.js';
import { put, type Put } from './put.js';
import { touch, type Touch } from './touch.js';

export type KeyOperation = Put | Delete | Increment | Decrement | CompareAndSet | Touch;

/** Returns a key's value as the preceding statements left it. Valid only in a transaction. */
export interface Read {
  readonly kind: 'read';
  readonly key: string;
}

export type Statement = KeyOperation | Read;

export const KEY_OPERATIONS: Declarations<KeyOperation> = {
  put,
  delete: deletion,
  increment,
  decrement,
  compareAndSet,
  touch,
};

const read: Declaration<Read> = {
  encodings: [
    {
      code: 9,
      level: COORDINATION_LEVEL,
      write: (writer, { key }) => writeKey(writer, key),
      read: (reader) => ({ kind: 'read', key: readKey(reader) }),
    },
  ],
  role: 'writer',
  keysOf: ({ key }) => [key],
  check: ({ key }) => checkKey(key),
  mayGrow: () => false,
  ttlCount: () => 0,
};

export const STATEMENTS = new OperationTable<Statement>({ ...KEY_OPERATIONS, read });
