/**
 * The door of the operations room: every change that a log entry can ask of the store.
 *
 * A new operation is a file here and a line in `DECLARATIONS`; the compiler then names the places that
 * say what it does and what it may answer. Reads never enter the log.
 */

import type { Violation } from '../model/validate.js';
import type { ByteReader } from '../../codec/byte-reader.js';
import type { ByteWriter } from '../../codec/byte-writer.js';
import { DecodeFailure } from '../../codec/decode-failure.js';
import { compareAndSet, type CompareAndSet } from './compare-and-set.js';
import type { Declaration } from './declaration.js';
import { deletion, type Delete } from './delete.js';
import { increment, type Increment } from './increment.js';
import { put, type Put } from './put.js';

export type { Declaration } from './declaration.js';
export type { Condition } from './put.js';

export type Operation = Put | Delete | Increment | CompareAndSet;

type Declarations = {
  readonly [K in Operation['kind']]: Declaration<Extract<Operation, { readonly kind: K }>>;
};

export const DECLARATIONS: Declarations = { put, delete: deletion, increment, compareAndSet };

const BY_CODE: (Declaration<Operation> | undefined)[] = [];
for (const declaration of Object.values<Declaration<Operation>>(DECLARATIONS)) {
  BY_CODE[declaration.code] = declaration;
}

export function declarationOf({ kind }: Operation): Declaration<Operation> {
  return DECLARATIONS[kind];
}

export function keysOf(operation: Operation): readonly string[] {
  return declarationOf(operation).keysOf(operation);
}

/** An operation that violates this is neither sent by a client nor proposed by a server (R5). */
export function checkOperation(operation: Operation): Violation | undefined {
  return declarationOf(operation).check(operation);
}

export function writeOperation(writer: ByteWriter, operation: Operation): void {
  const declaration = declarationOf(operation);
  writer.u8(declaration.code);
  declaration.write(writer, operation);
}

export function readOperation(reader: ByteReader): Operation {
  const code = reader.u8();
  const declaration = BY_CODE[code];
  if (declaration === undefined) throw new DecodeFailure(`operation kind ${code} is not known`);
  return declaration.read(reader);
}
