/**
 * Tells a client that the leader will be silent because it executes a long command (G13). The notice
 * is a `redisPart` with the id 0, which no request has. Its `nextId` is the leader's id.
 */

import type { ServerReply } from './client-messages.ts';

export interface ClientBusyNotice {
  readonly leader: number;
  /** The notice replaces the one before, so 0 ends it. */
  readonly forMs: number;
}

export function busyNoticeReply({ leader, forMs }: ClientBusyNotice): ServerReply {
  const bytes = new Uint8Array(0);
  return { id: 0, body: { kind: 'redisPart', bytes, nextId: leader, busyMs: forMs } };
}

export function busyNoticeIn({ id, body }: ServerReply): ClientBusyNotice | undefined {
  if (id !== 0 || body.kind !== 'redisPart') return undefined;
  return { leader: body.nextId, forMs: body.busyMs ?? 0 };
}
