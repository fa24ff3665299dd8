/**
 * The interface that defines an operation: its keys, limits and encodings.
 *
 * Its effect is implemented elsewhere, mostly in kv/execute/. The linearizability checker has an
 * independent model, which follows the documented behaviour and not that code.
 */

import type { ByteReader } from '../../../base/codec/byte-reader.ts';
import type { ByteWriter } from '../../../base/codec/byte-writer.ts';
import { DecodeFailure, notKnown } from '../../../base/codec/decode-failure.ts';
import type { Reach, Role } from './rights.ts';
import type { Violation } from './validate.ts';

export interface Encoding<O> {
  /** The number on disk and on the wire. Its meaning never changes (O1). */
  readonly code: number;
  /**
   * The feature level (format version) that the log must have reached before this code is proposed
   * (O4).
   */
  readonly level: number;
  write(writer: ByteWriter, operation: O): void;
  read(reader: ByteReader): O;
}

export interface Declaration<O extends { readonly kind: string }> {
  readonly encodings: readonly Encoding<O>[];
  /**
   * The oldest encoding that can express the operation, so that equal operations have equal bytes
   * and a plain put keeps the bytes that old logs have (O2). A declaration with one encoding omits it.
   */
  encodingOf?(operation: O): Encoding<O>;
  /** The least role that may send the operation. */
  readonly role: Exclude<Role, 'reader'>;
  keysOf(operation: O): readonly string[];
  /**
   * The data that the operation reads or changes, which a credential's prefix must cover (N23). A
   * declaration omits this if `keysOf` names all of it.
   */
  reachOf?(operation: O): Reach;
  /** Clients check this before they send, and encoders before they write (R5). */
  check(operation: O): Violation | undefined;
  /**
   * False if the state cannot grow, or only by a small bounded amount: such operations are accepted
   * even if the quota, the memory or the disk is nearly used up (D19).
   */
  mayGrow(operation: O): boolean;
  /**
   * How many TTLs the operation may start. The leader then appends a clock entry after it, which
   * advances the replicated time and starts them (V9).
   */
  ttlCount(operation: O): number;
}

export type Declarations<O extends { readonly kind: string }> = {
  readonly [K in O['kind']]: Declaration<Extract<O, { readonly kind: K }>>;
};

/** Looks up declarations by kind and by code, for one union of operations. */
export class OperationTable<O extends { readonly kind: string }> {
  readonly #byKind: Readonly<Record<string, Declaration<O>>>;
  readonly #byCode: (Encoding<O> | undefined)[] = [];

  constructor(declarations: Declarations<O>) {
    this.#byKind = declarations;
    for (const { encodings } of Object.values(this.#byKind)) {
      for (const encoding of encodings) this.#byCode[encoding.code] = encoding;
    }
  }

  declarationOf({ kind }: O): Declaration<O> {
    return this.#byKind[kind]!;
  }

  encodingOf(operation: O): Encoding<O> {
    const declaration = this.declarationOf(operation);
    return declaration.encodingOf?.(operation) ?? declaration.encodings[0]!;
  }

  write(writer: ByteWriter, operation: O): void {
    const encoding = this.encodingOf(operation);
    writer.u8(encoding.code);
    encoding.write(writer, operation);
  }

  read(reader: ByteReader): O {
    const code = reader.u8();
    const encoding = this.#byCode[code];
    if (encoding === undefined) throw notKnown(`operation kind ${code}`);
    const operation = encoding.read(reader);
    if (this.encodingOf(operation) === encoding) return operation;
    throw new DecodeFailure(`operation kind ${code} is not the encoding of this ${operation.kind}`);
  }
}

/**
 * A decoder rejects whatever an encoder would reject, so that all nodes accept the same entries.
 */
export function decoded<O>(operation: O, violation: Violation | undefined): O {
  if (violation !== undefined) throw new DecodeFailure(violation.message);
  return operation;
}
