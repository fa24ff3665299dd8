/**
 * Decoding any bytes yields either a value or a typed error (N10).
 *
 * A decoder throws `DecodeFailure` for malformed input, and the functions here turn that into a
 * result. They catch nothing else: any other exception is a bug, which the tests that decode
 * mutated input should expose.
 */

import { ByteReader, type BytesAs } from './byte-reader.ts';
import { DecodeFailure } from './decode-failure.ts';

export interface ProtocolError {
  readonly code: 'OMNIKV_PROTOCOL';
  readonly reason: string;
  /** The input may be intact, but comes from a later version. */
  readonly isUnsupported?: true;
}

export type Decoded<T> =
  | { readonly ok: true; readonly value: T }
  | { readonly ok: false; readonly error: ProtocolError };

export function protocolError(
  reason: string,
  kind: DecodeFailure['kind'] = 'malformed',
): ProtocolError {
  return {
    code: 'OMNIKV_PROTOCOL',
    reason,
    ...(kind === 'unsupported' && { isUnsupported: true }),
  };
}

interface ItemFormat<T> {
  readonly read: (reader: ByteReader) => T;
  readonly maxItems: number;
  readonly bytesAs?: BytesAs;
}

/**
 * Decodes one or more items until `bytes` is exhausted, and passes each to `take` as soon as it is
 * complete. If an error is returned, the items before the malformed one have already been passed
 * on.
 */
export function decodeEach<T>(
  bytes: Uint8Array,
  { read, maxItems, bytesAs }: ItemFormat<T>,
  take: (item: T) => void,
): ProtocolError | undefined {
  const reader = new ByteReader(bytes, bytesAs);
  let count = 0;
  do {
    let item: T;
    try {
      count += 1;
      if (count > maxItems) throw new DecodeFailure(`more than ${maxItems} items in a frame`);
      item = read(reader);
    } catch (error) {
      if (error instanceof DecodeFailure) return protocolError(error.message, error.kind);
      throw error;
    }
    take(item);
  } while (reader.remainingBytes > 0);
  return undefined;
}

/** Decodes the whole of `bytes`: trailing bytes are an error (N10). */
export function decodeAll<T>(
  bytes: Uint8Array,
  read: (reader: ByteReader) => T,
  bytesAs?: BytesAs,
): Decoded<T> {
  try {
    const reader = new ByteReader(bytes, bytesAs);
    const value = read(reader);
    reader.expectEnd();
    return { ok: true, value };
  } catch (error) {
    if (error instanceof DecodeFailure)
      return { ok: false, error: protocolError(error.message, error.kind) };
    throw error;
  }
}
