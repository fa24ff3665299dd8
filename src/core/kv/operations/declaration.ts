/**
 * An operation's keys, limits and binary encoding.
 *
 * Only what it does is in kv/store.ts, and what it may answer in the checker, which is written
 * independently on purpose.
 */

import type { Violation } from '../model/validate.js';
import type { ByteReader } from '../../codec/byte-reader.js';
import type { ByteWriter } from '../../codec/byte-writer.js';

export interface Declaration<O extends { readonly kind: string }> {
  /** Its number on disks and sockets, which is never used twice (D4). */
  readonly code: number;

  keysOf(operation: O): readonly string[];
  /** Checked before anything is sent (R5). */
  check(operation: O): Violation | undefined;
  /** Canonical: equal operations have equal bytes. */
  write(writer: ByteWriter, operation: O): void;
  read(reader: ByteReader): O;
}
