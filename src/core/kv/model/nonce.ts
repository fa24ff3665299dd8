/**
 * A nonce as a map key: 16 random bytes as one short string, one character a byte.
 */

export const NONCE_BYTES = 16;

export function nonceKey(nonce: Uint8Array): string {
  return String.fromCharCode(...nonce);
}

/** The nonce of a map key. */
export function nonceBytes(key: string): Uint8Array {
  const bytes = new Uint8Array(NONCE_BYTES);
  for (let i = 0; i < NONCE_BYTES; i++) bytes[i] = key.charCodeAt(i);
  return bytes;
}
