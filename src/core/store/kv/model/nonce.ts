/**
 * Converts a 16-byte nonce (the random id of a request) to a Map key: a string with one character
 * per byte.
 */

export const NONCE_BYTES = 16;

export function nonceKey(nonce: Uint8Array): string {
  return String.fromCharCode(...nonce);
}

/** The inverse of `nonceKey`. */
export function nonceBytes(key: string): Uint8Array {
  const bytes = new Uint8Array(NONCE_BYTES);
  for (let i = 0; i < NONCE_BYTES; i++) bytes[i] = key.charCodeAt(i);
  return bytes;
}
