/**
 * The renewal of a client's certificate. The TLS handshake proves the client's name and its key, so
 * the request has no fields. The connection carries nothing else, and so a node can offer it to a
 * certificate that has no other right.
 */

import { bool, list, optional, record, text } from '../../../core/base/codec/fields.ts';
import { isOwnAuthority } from './authority-names.ts';
import { parseCredentials } from './credentials.ts';
import { messageCodec } from './message-codec.ts';

export interface RenewalAnswer {
  /** A new certificate for the caller's key. Undefined if the caller needs none. */
  readonly certificate: string | undefined;
  /** The authorities that the caller must trust. Empty if the cluster has never rotated. */
  readonly authorities: readonly string[];
  readonly isRotating: boolean;
}

const FAILURE = 'the certificate cannot be renewed';
const pem = text(16 * 1024, 'PEM block');

export const renewalRequestCodec = messageCodec(record<object>({}), FAILURE);

export const renewalAnswerCodec = messageCodec(
  record<RenewalAnswer>({
    certificate: optional(pem),
    authorities: list(pem, 8),
    isRotating: bool,
  }),
  FAILURE,
);

/**
 * The renewal of a certificate at the restored cluster that has replaced its own (N47). The request
 * names the replaced cluster, and the response is a `RenewalAnswer`.
 */
export const successorRequestCodec = messageCodec(
  record<{ readonly clusterId: string }>({ clusterId: text(32, 'cluster id') }),
  FAILURE,
);

/**
 * Returns the content of a client's file after a renewal, or undefined if it needs no change.
 * Throws `OMNIKV_NO_CREDENTIALS` if the answer would make the file unusable.
 */
export function renewedFile(
  old: { readonly key: string; readonly cert: string; readonly ca: readonly string[] },
  { certificate = old.cert, authorities }: RenewalAnswer,
): string | undefined {
  if (authorities.length === 0) return undefined;
  const trusted = [...authorities, ...old.ca.filter((each) => !isOwnAuthority(each))];
  const isSame = trusted.toSorted().join('') === old.ca.toSorted().join('');
  if (isSame && certificate === old.cert) return undefined;
  const content = [old.key, certificate, ...trusted].join('');
  parseCredentials(content, 'the renewed certificate');
  return content;
}
