/**
 * The request and the response that redeem an invitation, inside its TLS connection. The invited
 * host sends a public key, and never a private one.
 */

import { optional, pid, record, text, uint } from '../../../core/base/codec/fields.ts';
import type { Timing } from '../../../core/config/templates.ts';
import {
  addressField,
  offerField,
  ROSTER_FIELDS,
  type Offer,
  type Roster,
} from '../../../core/store/kv/model/access.ts';
import { messageCodec } from './message-codec.ts';

export interface RedeemRequest {
  readonly publicKey: string;
  /** The address of a new node; undefined for a client. */
  readonly address: string | undefined;
}

export interface NodeWelcome {
  readonly pid: number;
  /** The private key of the CA, with which the new node can invite others. */
  readonly authorityKey: string;
  /** The new node copies the timeouts, so that all nodes agree on them. */
  readonly timing: Timing;
}

export interface Welcome {
  readonly clusterId: string;
  readonly offer: Offer;
  readonly certificate: string;
  /** During a rotation, the certificates of both authorities. */
  readonly authorityCertificate: string;
  /** The nodes, as the answering node knew them at log index `idx`. */
  readonly roster: Roster & { readonly idx: number };
  /** Undefined for a client. */
  readonly node: NodeWelcome | undefined;
}

const FAILURE = 'the invitation cannot be redeemed';
const pem = text(16 * 1024, 'PEM block');

export const redeemRequestCodec = messageCodec(
  record<RedeemRequest>({ publicKey: pem, address: optional(addressField) }),
  FAILURE,
);

export const welcomeCodec = messageCodec(
  record<Welcome>({
    clusterId: text(32, 'cluster id'),
    offer: offerField,
    certificate: pem,
    authorityCertificate: pem,
    roster: record({ idx: uint, ...ROSTER_FIELDS }),
    node: optional(
      record<NodeWelcome>({
        pid,
        authorityKey: pem,
        timing: record<Timing>({
          tickMs: uint,
          electionTickTimeout: uint,
          resendMessageTickTimeout: uint,
          flushBatchTickTimeout: uint,
        }),
      }),
    ),
  }),
  FAILURE,
);
