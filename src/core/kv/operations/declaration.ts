/**
 * Everything that defines an operation, in one place: its bytes, its limits, its words on a line
 * and in JSON.
 *
 * Only what it does is in kv/store.ts, and what it may answer in the checker, which is written
 * independently on purpose.
 */

import type { Violation } from '../model/validate.js';
import type { Value } from '../model/value.js';
import type { ByteReader } from '../../codec/byte-reader.js';
import type { ByteWriter } from '../../codec/byte-writer.js';

/**
 * What a person or a program said of an operation, by name: the words and flags of a command or a
 * line, or the fields of a JSON object. Each method throws if what was said is not of its kind.
 */
export interface Arguments {
  key(name: string): string;
  keys(name: string): readonly string[];
  value(name: string): Value;
  /** A number from 0 to 2^64 - 1. */
  amount(name: string): bigint | undefined;
  count(name: string, min: number): number | undefined;
  text(name: string): string | undefined;
  /** The number of a node. */
  pid(name: string): number | undefined;
  isTrue(name: string): boolean;
  /** The error for something that makes no sense beside the rest. */
  wrong(name: string, problem: string, next?: readonly string[]): Error;
}

/** The same by name, as `Arguments` reads it. */
export type Said = Readonly<
  Record<string, Value | string | readonly string[] | bigint | number | boolean | undefined>
>;

export interface Declaration<O extends { readonly kind: string }> {
  /** Its number on disks and sockets, which is never used twice (D4). */
  readonly code: number;
  /**
   * Words in capitals are positions, and `…` takes many. A flag with a word behind it takes a
   * value. The JSON fields have the same names: `--if-absent` is `"ifAbsent"`.
   */
  readonly usage: string;
  readonly summary: string;

  keysOf(operation: O): readonly string[];
  /** Checked before anything is sent (R5). */
  check(operation: O): Violation | undefined;
  /** Canonical: equal operations have equal bytes. */
  write(writer: ByteWriter, operation: O): void;
  read(reader: ByteReader): O;
  parse(given: Arguments): O;
  print(operation: O): Said;
}
