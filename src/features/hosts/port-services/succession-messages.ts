/**
 * The two requests with which the nodes of a replaced cluster learn of its successor. The caller's
 * certificate decides which one a connection carries:
 *
 *     caller                      request     response
 *     a node of another cluster   empty       `SuccessorClaim`
 *     a peer                      `Successor` empty
 */

import { optional, record, text, uint } from '../../../core/base/codec/fields.ts';
import { optionalMessageCodec } from '../certificates/index.ts';
import { addressField } from '../../../core/store/kv/model/access.ts';

export interface SuccessorClaim {
  /** The address that the responding node advertises. */
  readonly address: string;
  /** How long ago a restore replaced the caller's cluster. Undefined if that is no predecessor. */
  readonly ageMs: number | undefined;
}

/** A restored cluster that has replaced this one. */
export interface Successor {
  readonly clusterId: string;
  /** The address of a member of this cluster, at which the successor answers. */
  readonly address: string;
  /** How long ago the restore was. An age needs no agreement between the clocks of two clusters. */
  readonly ageMs: number;
}

export const claimCodec = optionalMessageCodec(
  record<SuccessorClaim>({ address: addressField, ageMs: optional(uint) }),
  'the claim of a successor cannot be decoded',
);

export const successorCodec = optionalMessageCodec(
  record<Successor>({ clusterId: text(32, 'cluster id'), address: addressField, ageMs: uint }),
  'the report of a successor cannot be decoded',
);
