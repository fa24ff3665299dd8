/**
 * After the handshake, a command may tell the node which person runs it. Nothing verifies this claim,
 * so it grants no right, and only appears in the audit log (N55).
 *
 *     login claim: the name
 */

import { decodeAll, type Decoded } from '../../base/codec/decoded.ts';
import { MAX_CLAIMED_LOGIN_BYTES, MAX_HANDSHAKE_BYTES } from '../../base/limits.ts';
import { beginFrame, endFrame, FRAME_KIND } from '../../log/wire/frame.ts';

/** A longer name is cut off between two characters, so that it never costs the connection. */
export function encodeLoginClaim(login: string): Uint8Array {
  const { read } = new TextEncoder().encodeInto(login, new Uint8Array(MAX_CLAIMED_LOGIN_BYTES));
  const writer = beginFrame(read + 2);
  writer.text(login.slice(0, read));
  return endFrame(writer, FRAME_KIND.loginClaim, MAX_HANDSHAKE_BYTES);
}

export function decodeLoginClaim(body: Uint8Array): Decoded<string> {
  return decodeAll(body, (reader) => reader.text(MAX_CLAIMED_LOGIN_BYTES, 'login'));
}
