/**
 * The services of a node's port. Each carries one request and one response on a connection of its
 * own, so it can serve a caller that has no other right.
 *
 * To add a service, add its row, implement its `Handler`, and offer that in `hosts-part.ts`. The
 * compiler then asks for its examples in `test/fuzz/port-services.ts`.
 */

import type { AuditDetails } from '../../../core/base/audit.ts';
import { bool, optional, record, text } from '../../../core/base/codec/fields.ts';
import type { CertifiedIdentity } from '../../../core/base/identity.ts';
import { addressField } from '../../../core/store/kv/model/access.ts';
import { hashField } from '../../../core/store/kv/model/authority.ts';
import { detailsOfOffer } from '../../../core/store/wire/audit-details.ts';
import {
  idOfPskName,
  messageCodec,
  redeemRequestCodec,
  renewalAnswerCodec,
  renewalRequestCodec,
  successorRequestCodec,
  welcomeCodec,
  type MessageCodec,
} from '../certificates/index.ts';
import {
  answerCodec,
  damageAnswerCodec,
  damagedNodeCodec,
  enrolmentRequestCodec,
  enrolmentResponseCodec,
  questionCodec,
} from '../founding/index.ts';
import { introductionField } from './sibling-messages.ts';
import { claimCodec, successorCodec } from './succession-messages.ts';

/** What the handshake has proved about each kind of caller. */
interface Proofs {
  /** The caller has the key of the token of `omnikv run --members`. */
  token: { readonly name: string };
  /** The caller has the key of the invitation with this name. */
  invitation: { readonly name: string };
  /** The caller has a node's certificate. The handler must check its cluster. */
  node: CertifiedIdentity;
  /** The caller has a client's certificate. The handler must check its cluster. */
  client: CertifiedIdentity;
}

export interface ServiceRow<Request, Response, Caller extends keyof Proofs = keyof Proofs> {
  /** Selects the service in the handshake: the ALPN protocol, or the name of the pre-shared key. */
  readonly name: string;
  readonly caller: Caller;
  readonly request: MessageCodec<Request>;
  readonly response: MessageCodec<Response>;
  /** Every call is audited (N53). The details are listed field by field, because messages hold secrets (N54). */
  readonly audit: {
    readonly action: string;
    readonly isHourly?: boolean;
    ofRequest?(request: Request, caller: Proofs[Caller]): AuditDetails;
    ofResponse?(response: Response): AuditDetails;
    /** The reason, if this response denies the request. */
    rejection?(response: Response): string | undefined;
  };
}

function row<Request, Response, Caller extends keyof Proofs>(
  service: ServiceRow<Request, Response, Caller>,
): ServiceRow<Request, Response, Caller> {
  return service;
}

const KEY_FAILURE = 'the key of the authority cannot be fetched';
const HALF_FAILURE = 'cannot exchange messages about abandoned members';
const SIBLING_FAILURE = 'cannot exchange messages with another restored cluster';

export const PORT_SERVICES = {
  /** Redeems an invitation. The name of its key continues with the invitation's id. */
  redemption: row({
    name: 'invitation:',
    caller: 'invitation',
    request: redeemRequestCodec,
    response: welcomeCodec,
    audit: {
      action: 'join',
      ofRequest: (_request, { name }) => ({ id: idOfPskName(name) }),
      ofResponse: ({ offer, node }) => ({ ...detailsOfOffer(offer), node: node?.pid }),
    },
  }),
  /** Tells a node without data whether to found a cluster, to join one or to wait (M14). */
  founding: row({
    name: 'founding',
    caller: 'token',
    request: questionCodec,
    response: answerCodec,
    audit: {
      action: 'invite.emptyNode',
      ofRequest: ({ address }) => ({ address }),
      rejection: ({ kind }) => (kind === 'invited' ? undefined : kind),
    },
  }),
  /** Invites a member with damaged data to replace itself (M25). */
  damage: row({
    name: 'damaged',
    caller: 'token',
    request: damagedNodeCodec,
    response: damageAnswerCodec,
    audit: {
      action: 'invite.damagedNode',
      ofRequest: ({ address, pid }) => ({ address, replaces: pid }),
      rejection: ({ kind }) => (kind === 'invited' ? undefined : kind),
    },
  }),
  /** Invites an archiver or a smoke test (N61). */
  enrolment: row({
    name: 'enrolment',
    caller: 'token',
    request: enrolmentRequestCodec,
    response: enrolmentResponseCodec,
    audit: { action: 'enrol', ofRequest: ({ name }) => ({ name }) },
  }),
  /** Gives a node the key of the authority with this id (N44). */
  authorityKey: row({
    name: 'omnikv-authority-key',
    caller: 'node',
    request: messageCodec(hashField, KEY_FAILURE),
    response: messageCodec(optional(text(16 * 1024, 'PEM block')), KEY_FAILURE),
    audit: {
      action: 'authority.fetchKey',
      rejection: (key) => (key === undefined ? 'noKey' : undefined),
    },
  }),
  /** Renews a client's certificate during a rotation (N43). */
  renewal: row({
    name: 'omnikv-renewal',
    caller: 'client',
    request: renewalRequestCodec,
    response: renewalAnswerCodec,
    audit: {
      action: 'authority.renew',
      ofResponse: ({ certificate }) => ({ isIssued: certificate !== undefined }),
    },
  }),
  /** Renews the certificate of a replaced cluster's client (N47). */
  successorRenewal: row({
    name: 'omnikv-successor-renewal',
    caller: 'client',
    request: successorRequestCodec,
    response: renewalAnswerCodec,
    audit: {
      action: 'authority.renew',
      ofRequest: (_request, { clusterId }) => ({ from: clusterId }),
      ofResponse: ({ certificate }) => ({ isIssued: certificate !== undefined }),
    },
  }),
  /** Tells the nodes of a replaced cluster of its successor (N34). */
  succession: row({
    name: 'omnikv-succession',
    caller: 'node',
    request: successorCodec,
    response: claimCodec,
    audit: {
      action: 'succession',
      isHourly: true,
      ofRequest: (report, { clusterId }) => ({ from: clusterId, successor: report?.clusterId }),
    },
  }),
  /**
   * Finds two halves that have abandoned each other (N65). The caller has removed the called node,
   * and gives its own address. The response says whether the called node has removed the caller.
   */
  abandonment: row({
    name: 'omnikv-abandonment',
    caller: 'node',
    request: messageCodec(
      record<{ readonly address: string }>({ address: addressField }),
      HALF_FAILURE,
    ),
    response: messageCodec(
      record<{ readonly isMutual: boolean }>({ isMutual: bool }),
      HALF_FAILURE,
    ),
    audit: {
      action: 'abandon.check',
      isHourly: true,
      ofResponse: ({ isMutual }) => ({ isMutual }),
    },
  }),
  /** Finds two clusters that have replaced the same one (N66). Only such a cluster responds with facts. */
  siblings: row({
    name: 'omnikv-siblings',
    caller: 'node',
    request: messageCodec(introductionField, SIBLING_FAILURE),
    response: messageCodec(optional(introductionField), SIBLING_FAILURE),
    audit: {
      action: 'sibling.check',
      isHourly: true,
      ofRequest: (_request, { clusterId }) => ({ from: clusterId }),
    },
  }),
};

type Services = typeof PORT_SERVICES;

export type RequestTo<Name extends keyof Services> = ReturnType<
  Services[Name]['request']['decode']
>;
export type ResponseOf<Name extends keyof Services> = ReturnType<
  Services[Name]['response']['decode']
>;
