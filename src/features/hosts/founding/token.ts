/**
 * The secret that the nodes of `omnikv run --members` share. Its holder can join the cluster as a
 * node, and so read all data. It is never sent: a key derived from it authenticates a TLS connection.
 */

import { hkdfSync, randomBytes } from 'node:crypto';

import { advice, omnikv } from '../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../core/base/errors.ts';

const SECRET_BYTES = 32;
/** A short token could be guessed from a recorded handshake. */
const TOKEN = /^[!-~]{32,1024}$/;

export function createToken(): string {
  return randomBytes(SECRET_BYTES).toString('hex');
}

/** Throws `OMNIKV_USAGE`, with a message that does not repeat the token. */
export function keyOfToken(token: string): Uint8Array {
  const secret = token.trim();
  if (TOKEN.test(secret)) {
    return new Uint8Array(hkdfSync('sha256', secret, 'omnikv founding', '', SECRET_BYTES));
  }
  throw new OmnikvError('OMNIKV_USAGE', 'a token has 32 to 1024 ASCII characters and no spaces', {
    suggestions: [advice`Give the same token to every node. To create a new one: ${omnikv`token`}`],
  });
}
