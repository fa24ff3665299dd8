/**
 * Translates responses for clients from before the quota existed. Such a client closes its
 * connection over an error id or a reply that it does not know, and would then report an unknown
 * outcome (O6).
 */

import type { ServerReplyBody } from '../wire/client-messages.js';

/** Older clients know this id as "there is no space, and nothing was changed". */
export const OVER_QUOTA: ServerReplyBody = {
  kind: 'refused',
  code: 'OMNIKV_DISK_FULL',
  message:
    'the write would exceed the quota of the cluster. Delete keys, or raise it with: omnikv quota SIZE',
  leader: 0,
};

/**
 * client-gateway.ts rejects most of these clients' writes beyond the quota with `OVER_QUOTA` before
 * they are proposed. One that reaches the log has used up its session's sequence number, so it
 * needs a reply and not a rejection. `overflow` is the closest reply that older clients know to
 * have had no effect.
 */
export function forOlderClient(body: ServerReplyBody): ServerReplyBody {
  if (body.kind !== 'executed' || body.reply.kind !== 'executed') return body;
  if (body.reply.reply.kind !== 'quotaExceeded') return body;
  return { kind: 'executed', reply: { kind: 'executed', reply: { kind: 'overflow' } } };
}
