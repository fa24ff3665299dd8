/** The state of reading one value: its bytes, and what omnikv cannot store of it. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import {
  MAX_REDIS_KEY_BYTES,
  MAX_REDIS_VALUE_BYTES,
  MAX_STREAM_ENTRY_BYTES,
} from '../../../core/store/kv/model/format-constants.ts';
import { Cursor } from './cursor.ts';
import type { Element, Elements } from './packed.ts';

/** What the values of one file or payload share. */
export interface Origin {
  readonly isValkey: boolean;
  /** The Unix time. Fields and members that expired before it are left out. */
  readonly nowMs: number;
  /** The lists of fields that Redis 8 stores once for many hashes, by their ids. */
  readonly templates: ReadonlyMap<number, readonly ByteString[]>;
}

/** A container has capacity for the largest field with the largest value. */
const MAX_PACKED_BYTES = 2 * MAX_STREAM_ENTRY_BYTES;

export class ValueInput {
  readonly cursor: Cursor;
  readonly origin: Origin;
  /** Why the value cannot be stored. The reader still finds its end, so that the next key can be. */
  obstacle: string | undefined;
  /** Whether the value is invalid, and not merely unsupported. */
  isDamaged = false;
  /** What the value would lose if it were stored, such as `the TTLs of set members`. */
  loss: string | undefined;
  hasExpiredElements = false;

  constructor(cursor: Cursor, origin: Origin) {
    this.cursor = cursor;
    this.origin = origin;
  }

  /** Reads a string, field or element. */
  element(): ByteString {
    return this.#string('a value', MAX_REDIS_VALUE_BYTES);
  }

  /** Reads the name of a group or consumer. */
  name(what: string): ByteString {
    return this.#string(what, MAX_REDIS_KEY_BYTES);
  }

  /** Reads a container. Returns undefined if it is too large. */
  packed(unpack: (cursor: Cursor) => Elements): Elements | undefined {
    const nested = this.cursor.nested(MAX_PACKED_BYTES);
    if (nested instanceof Cursor) return unpack(nested);
    this.limit('a group of elements', nested.skippedBytes, MAX_PACKED_BYTES);
    return undefined;
  }

  bytesOf(element: Element): ByteString {
    if (typeof element !== 'string') return String(element);
    this.limit('a value', element.length, MAX_REDIS_VALUE_BYTES);
    return element;
  }

  limit(what: string, sizeBytes: number, maxBytes: number): void {
    if (sizeBytes <= maxBytes) return;
    this.obstacle ??= `${what} has ${sizeBytes} bytes, and the limit is ${maxBytes}`;
  }

  #string(what: string, maxBytes: number): ByteString {
    const string = this.cursor.string(maxBytes);
    if (typeof string === 'string') return string;
    this.limit(what, string.skippedBytes, maxBytes);
    return '';
  }
}
