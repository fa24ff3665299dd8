/**
 * Tells a client that a part of its request has arrived (R14). The receipt is a `pong` with the id 0,
 * which no request has. Clients that do not know receipts take it as a sign of life, and drop it.
 */

import type { ServerReply } from './client-messages.ts';

export const RECEIPT: ServerReply = { id: 0, body: { kind: 'pong' } };

export function isReceipt({ id, body }: ServerReply): boolean {
  return id === 0 && body.kind === 'pong';
}
