/**
 * The text of an invitation, `HOST:PORT,HOST:PORT/TOKEN`, and its key.
 *
 * The token is the invitation's id and key, in base64url. The key is the pre-shared key of a TLS
 * connection, so the invited host and the cluster authenticate each other and the key is never
 * sent. Every node derives it from the id and the CA key, so the log needs to hold only the id (N20).
 */

import { createPrivateKey, hkdfSync } from 'node:crypto';

import { formatEndpoint, readTcpEndpoint, type TcpEndpoint } from '../../../core/base/endpoint.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { INVITATION_ID_BYTES } from '../../../core/store/kv/model/access.ts';
import type { Authority } from './issue.ts';

export interface InvitationToken {
  /** The nodes that the invited host tries, in order. */
  readonly seeds: readonly TcpEndpoint[];
  /** 16 hex digits. */
  readonly id: string;
  readonly key: Uint8Array;
}

const KEY_BYTES = 16;
const PSK_PREFIX = 'invitation:';

export function invitationKey(authority: Authority, id: string): Uint8Array {
  // The private scalar is the same however the key file is encoded.
  const { d } = createPrivateKey(authority.privateKey).export({ format: 'jwk' });
  const secret = Buffer.from(d!, 'base64url');
  return new Uint8Array(hkdfSync('sha256', secret, 'omnikv invitation', id, KEY_BYTES));
}

export function formatInvitation({ seeds, id, key }: InvitationToken): string {
  const token = Buffer.concat([Buffer.from(id, 'hex'), key]).toString('base64url');
  return `${seeds.map(formatEndpoint).join(',')}/${token}`;
}

/** Throws `OMNIKV_USAGE`, whose message does not repeat the text, because that may be secret. */
export function parseInvitation(text: string): InvitationToken {
  const [, addresses, token] = /^([^/]+)\/([\w-]{32})$/.exec(text.trim()) ?? [];
  const seeds = (addresses?.split(',') ?? []).map((address) => readTcpEndpoint(address));
  if (token === undefined || !seeds.every((seed) => typeof seed !== 'string')) {
    const message = 'an invitation has the form HOST:PORT/TOKEN, with a token of 32 characters';
    throw new OmnikvError('OMNIKV_USAGE', message, {
      suggestions: ['Copy the whole line that omnikv invite printed.'],
    });
  }
  const bytes = Buffer.from(token, 'base64url');
  const id = bytes.toString('hex', 0, INVITATION_ID_BYTES);
  return { seeds, id, key: bytes.subarray(INVITATION_ID_BYTES) };
}

/** The name under which the TLS handshake presents an invitation's key. */
export function pskNameOf(id: string): string {
  return `${PSK_PREFIX}${id}`;
}

/** The inverse of `pskNameOf`; undefined for any other name. */
export function idOfPskName(name: string): string | undefined {
  const id = name.slice(PSK_PREFIX.length);
  return name.startsWith(PSK_PREFIX) && /^[0-9a-f]{16}$/.test(id) ? id : undefined;
}
