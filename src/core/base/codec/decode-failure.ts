/**
 * Aborts decoding of malformed input. `ByteReader` and the codecs throw it, and `decodeAll` and
 * `decodeEach` turn it into an error value, so their callers never see it (N10).
 */

export class DecodeFailure extends Error {
  override readonly name = 'DecodeFailure';
}
