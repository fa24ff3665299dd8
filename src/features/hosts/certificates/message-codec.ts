/** Encodes the messages of the services at a node's port. Each begins with its format number. */

import type { ByteReader } from '../../../core/base/codec/byte-reader.ts';
import { ByteWriter } from '../../../core/base/codec/byte-writer.ts';
import { notKnown } from '../../../core/base/codec/decode-failure.ts';
import { decodeAll } from '../../../core/base/codec/decoded.ts';
import type { Field } from '../../../core/base/codec/fields.ts';
import { OmnikvError } from '../../../core/base/errors.ts';

const FORMAT = 1;

export interface MessageCodec<T> {
  encode(value: T): Uint8Array;
  /** Throws `OMNIKV_PROTOCOL`. */
  decode(bytes: Uint8Array): T;
}

/** `failure` begins the error message for bytes that cannot be decoded. */
export function messageCodec<T>(field: Field<T>, failure: string): MessageCodec<T> {
  const read = (reader: ByteReader): T => {
    const format = reader.uint();
    if (format !== FORMAT) throw notKnown(`format ${format}`);
    return field.read(reader);
  };
  return {
    encode(value: T): Uint8Array {
      const writer = new ByteWriter(new Uint8Array(1024));
      writer.uint(FORMAT);
      field.write(writer, value);
      return writer.finish();
    },
    decode(bytes: Uint8Array): T {
      const decoded = decodeAll(bytes, read);
      if (decoded.ok) return decoded.value;
      const message = `${failure}: ${decoded.error.reason}`;
      throw new OmnikvError('OMNIKV_PROTOCOL', message, {
        suggestions: ['Install the same version of omnikv on both hosts.'],
      });
    },
  };
}

/** Like `messageCodec`, but no bytes at all stand for undefined. */
export function optionalMessageCodec<T>(
  field: Field<T>,
  failure: string,
): MessageCodec<T | undefined> {
  const codec = messageCodec(field, failure);
  return {
    encode: (value) => (value === undefined ? new Uint8Array(0) : codec.encode(value)),
    decode: (bytes) => (bytes.length === 0 ? undefined : codec.decode(bytes)),
  };
}
