/** Why a connection closed. Every close has a reason, so that it can be counted and logged. */

export type CloseReason =
  /** The other end closed the connection or stopped answering probes, or the socket failed. */
  | { readonly kind: 'disconnected'; readonly detail: string | undefined; readonly cause?: Error }
  /** The other end sent a malformed frame, or a kind of frame that is not allowed here (N5). */
  | { readonly kind: 'protocolError'; readonly detail: string }
  /** The other end read too slowly, and too much output was buffered for it (R3, R4). */
  | { readonly kind: 'sendBufferFull'; readonly detail: string }
  /** The client began a request and did not finish it (R4). */
  | { readonly kind: 'requestStalled'; readonly detail: string }
  /** No hello arrived within the handshake timeout (N6). */
  | { readonly kind: 'handshakeFailed'; readonly detail: string }
  /** A newer connection from the same peer replaced this one (N8). */
  | { readonly kind: 'replaced' }
  /** The link was reset deliberately, for example by fault injection. */
  | { readonly kind: 'reset' }
  | { readonly kind: 'closedHere' };

export function describeCloseReason(reason: CloseReason): string {
  return 'detail' in reason && reason.detail !== undefined
    ? `${reason.kind}: ${reason.detail}`
    : reason.kind;
}
