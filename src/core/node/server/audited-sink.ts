/** Connects a client's requests to the audit log. */

import { LOCAL, type Actor } from '../../base/audit.ts';
import { describeIdentity, type Caller } from '../../base/identity.ts';
import {
  DONE,
  outcomeOfError,
  type AuditLog,
  type AuditOutcome,
} from '../../base/platform/audit-log.ts';
import type { ClientRequestBody, ServerReplyBody } from '../../store/wire/client-messages.ts';
import { auditOf } from '../../store/wire/requests.ts';
import type { ReplySink } from '../replica/requests/request.ts';
import type { MemberAudit } from './member-audit.ts';

/** Every response to a client passes through this, so that no outcome escapes the audit. */
export interface ClientSink extends ReplySink {
  readonly actor: Actor;
  /** Sends the response without waiting for the end of the replica's turn. */
  replyNow(requestId: number, body: ServerReplyBody): void;
}

export function actorOf(caller: Caller, address: string): Actor {
  return { credential: caller.isLocal ? LOCAL : describeIdentity(caller), address };
}

/** Returns a sink that also records the outcome, if the request is audited (N53). */
export function audited(
  sink: ClientSink,
  request: ClientRequestBody,
  log: AuditLog,
  members?: MemberAudit,
): ClientSink {
  const plain = auditOf(request);
  if (plain === undefined) return sink;
  const change = request.kind === 'reconfigure' ? request : undefined;
  const entry = change
    ? { ...plain, details: { ...plain.details, ...members?.detailsOf(change.members) } }
    : plain;
  const record = (body: ServerReplyBody): void => {
    // A redirect decides nothing, and the client then asks the leader.
    if (body.kind === 'refused' && body.code === 'OMNIKV_NOT_LEADER') return;
    log.record(sink.actor, entry, outcomeOf(body));
    if (change !== undefined && body.kind === 'reconfiguring')
      members?.proposed(sink.actor, change);
  };
  return {
    actor: sink.actor,
    reply: (requestId, body) => {
      record(body);
      sink.reply(requestId, body);
    },
    replyNow: (requestId, body) => {
      record(body);
      sink.replyNow(requestId, body);
    },
  };
}

function outcomeOf(body: ServerReplyBody): AuditOutcome {
  if (body.kind === 'refused') return outcomeOfError(body.code);
  if (body.kind === 'reconfiguring') return { outcome: 'requested' };
  if (body.kind !== 'executed') return body.kind === 'unknown' ? { outcome: 'unknown' } : DONE;
  // The session or the idempotency key is gone, so an earlier attempt may have taken effect.
  if (body.reply.kind !== 'executed') return { outcome: 'unknown' };
  const { reply } = body.reply;
  if (reply.kind === 'accessDenied') return { outcome: 'rejected', reason: reply.reason };
  const isRejected = reply.kind === 'enrolled' && !reply.isAccepted;
  return isRejected ? { outcome: 'rejected', reason: 'idTaken' } : DONE;
}
