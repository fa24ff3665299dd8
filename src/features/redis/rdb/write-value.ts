/** Writes a value in the plainest encoding that Redis has for its type. Redis packs it when it loads it. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import type { Lifetime } from '../../../core/store/kv/model/expiry.ts';
import { MAX_FIELD_UNIX_MS } from '../../../core/store/kv/model/format-constants.ts';
import type { CollectionType } from '../../../core/store/kv/redis/model/effect.ts';
import type { StreamEdit } from '../../../core/store/kv/redis/stream/edit.ts';
import { byte, encodeDouble, encodeLength, encodeString, littleEndian } from './encode.ts';
import { TYPE } from './format.ts';
import type { ValuePart } from './read-value.ts';
import { StreamWriter, type WriteOptions } from './write-stream.ts';

type ValueType = CollectionType | 'string';

interface ValueOptions extends WriteOptions {
  /** Selects the encoding of a hash with expiring fields, and returns the Unix time of an expiry. */
  readonly deadlineOf?: ((lifetime: Lifetime) => number) | undefined;
}

const TYPES: Readonly<Record<ValueType, number>> = { ...TYPE, stream: TYPE.stream2 };

/**
 * A value is its `head`, followed by what was passed to `write`. The head holds the number of
 * elements, so it is known only after the last part.
 */
export class ValueWriter {
  readonly #type: ValueType;
  readonly #write: (bytes: ByteString) => void;
  readonly #stream: StreamWriter | undefined;
  readonly #deadlineOf: ValueOptions['deadlineOf'];
  #count = 0;

  constructor(type: ValueType, write: (bytes: ByteString) => void, options: ValueOptions) {
    this.#type = type;
    this.#write = write;
    this.#deadlineOf = options.deadlineOf;
    this.#stream = type === 'stream' ? new StreamWriter(write, options) : undefined;
  }

  /** Takes a string, or the edits of a collection in the order of its `rebuild`. */
  add(part: ValuePart): void {
    this.#count += 1;
    if (this.#stream === undefined) this.#write(this.#encodeExpiry(part) + encodePart(part));
    else this.#stream.add(part as StreamEdit);
  }

  /** A file has the name of the key in the head, and a payload of DUMP has none. */
  head(key?: ByteString): ByteString {
    const count =
      this.#type === 'string' ? '' : encodeLength(this.#stream?.nodeCount ?? this.#count);
    const name = key === undefined ? '' : encodeString(key);
    if (this.#deadlineOf === undefined) return byte(TYPES[this.#type]) + name + count;
    // A field has 1 more than its distance from this time, which is then its Unix time.
    return byte(TYPE.hashWithTtls) + name + littleEndian(1, 8) + count;
  }

  #encodeExpiry(part: ValuePart): ByteString {
    if (this.#deadlineOf === undefined) return '';
    const isExpiring = typeof part !== 'string' && part.kind === 'hashPutExpiring';
    return encodeLength(isExpiring ? Math.min(this.#deadlineOf(part), MAX_FIELD_UNIX_MS) : 0);
  }
}

function encodePart(part: ValuePart): ByteString {
  if (typeof part === 'string') return encodeString(part);
  switch (part.kind) {
    case 'listInsert':
      return encodeString(part.value);
    case 'setAdd':
      return encodeString(part.member);
    case 'hashPut':
    case 'hashPutExpiring':
      return encodeString(part.field) + encodeString(part.value);
    case 'zsetPut':
      return encodeString(part.member) + encodeDouble(part.score);
    default:
      throw new Error(`an edit of the kind ${part.kind} does not build a collection`);
  }
}
