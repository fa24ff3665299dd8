/**
 * Aborts decoding of malformed input. `ByteReader` and the codecs throw it, and `decodeAll` and
 * `decodeEach` turn it into an error value, so their callers never see it (N10).
 */

export class DecodeFailure extends Error {
  readonly kind: 'malformed' | 'unsupported';
  override readonly name = 'DecodeFailure';

  /** Input is `unsupported` if it has a code or a version that a later omnikv may have defined. */
  constructor(message: string, kind: 'malformed' | 'unsupported' = 'malformed') {
    super(message);
    this.kind = kind;
  }
}

/** `what` names the field and its value, such as "chunk kind 9". */
export function notKnown(what: string): DecodeFailure {
  return new DecodeFailure(`${what} is not known`, 'unsupported');
}
