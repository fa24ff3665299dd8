/** Encodes the messages of hosts that have no certificate yet. Each begins with its format number. */

import type { ByteReader } from '../../base/codec/byte-reader.js';
import { ByteWriter } from '../../base/codec/byte-writer.js';
import { notKnown } from '../../base/codec/decode-failure.js';
import { decodeAll } from '../../base/codec/decoded.js';
import type { Field } from '../../base/codec/fields.js';
import { OmnikvError } from '../../base/errors.js';

const FORMAT = 1;

/** `failure` begins the error message for bytes that cannot be decoded. */
export function messageCodec<T>(field: Field<T>, failure: string) {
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
    /** Throws `OMNIKV_PROTOCOL`. */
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
