/**
 * Translates responses for clients of earlier releases. Such a client closes its
 * connection over an error id or a reply that it does not know, and would then report an unknown
 * outcome (O6).
 */

import type { ReplySink } from '../replica/requests/request.js';
import type { PrefixLimit } from '../../logic/kv/model/access.js';
import type { ClientRequestBody, ServerReplyBody } from '../../logic/wire/client-messages.js';
import { NETWORK_VERSION } from '../../logic/wire/handshake-codec.js';

/** Older clients know this id as "there is no space, and nothing was changed". */
export const OVER_QUOTA: ServerReplyBody = {
  kind: 'refused',
  code: 'OMNIKV_DISK_FULL',
  message:
    'the write would exceed the quota of the cluster. Delete keys, or raise it with: omnikv quota SIZE',
  leader: 0,
};

/**
 * client-service.ts rejects most of these clients' writes beyond the quota with `OVER_QUOTA` before
 * they are proposed. One that reaches the log has used up its session's sequence number, so it
 * needs a reply and not a rejection. `overflow` is the closest reply that older clients know to
 * have had no effect.
 */
export function forOlderClient(body: ServerReplyBody): ServerReplyBody {
  if (body.kind !== 'executed' || body.reply.kind !== 'executed') return body;
  if (body.reply.reply.kind !== 'quotaExceeded') return body;
  return { kind: 'executed', reply: { kind: 'executed', reply: { kind: 'overflow' } } };
}

/** A gateway before protocol 13 filters events by one prefix, so it would lose those of the others (N59). */
export const SEVERAL_PREFIXES: ServerReplyBody = {
  kind: 'refused',
  code: 'OMNIKV_NOT_ALLOWED',
  message: 'this credential has several prefixes, so Redis commands need omnikv 0.6.0 or later',
  leader: 0,
};

/** A client before protocol 13 cannot decode several prefixes, and lists only the first. */
export function withFirstPrefixes(body: ServerReplyBody): ServerReplyBody {
  if (body.kind === 'users') return { ...body, users: body.users.map(withFirstPrefix) };
  if (body.kind !== 'accessState') return body;
  const grants = body.state.grants.map(withFirstPrefix);
  const invitations = body.state.invitations.map((invitation) => {
    const { offer } = invitation;
    return offer.role === 'node' ? invitation : { ...invitation, offer: withFirstPrefix(offer) };
  });
  return { ...body, state: { ...body.state, grants, invitations } };
}

function withFirstPrefix<Holder extends PrefixLimit>(holder: Holder): Holder {
  return { ...holder, prefixes: undefined };
}

/**
 * A Redis gateway of protocol 9 combines the commands of many clients in one request. If one of its
 * keys holds a collection, the rejection needs an id for which that gateway sends the commands one
 * by one. It would otherwise fail them all (G3).
 */
export function forOlderGateway(
  sink: ReplySink,
  version: number,
  body: ClientRequestBody,
): ReplySink {
  if (version !== NETWORK_VERSION || !mayBeCombined(body)) return sink;
  return {
    reply: (requestId, reply) => {
      const isWrongType = reply.kind === 'refused' && reply.code === 'OMNIKV_INVALID_KEY';
      sink.reply(requestId, isWrongType ? { ...reply, code: 'OMNIKV_UPGRADE_PENDING' } : reply);
    },
  };
}

function mayBeCombined(body: ClientRequestBody): boolean {
  if (body.kind === 'getMany') return body.keys.length > 1;
  if (body.kind !== 'execute' || body.command.kind !== 'request') return false;
  const { operation } = body.command;
  return operation.kind === 'transaction' && operation.onError === 'continue';
}
