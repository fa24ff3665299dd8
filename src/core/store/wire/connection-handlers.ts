/**
 * The events that a connection reports to a client. They are declared here so that the client's
 * published types do not depend on the transport.
 */

import type { OmnikvError } from '../../base/errors.ts';
import type { ServerReply } from './client-messages.ts';

export interface NodeHello {
  /** The node that answered. Only a connection over a socket reports it. */
  readonly pid?: number;
  /**
   * The node's applied index. Requests with an idempotency key (one-shots) that are sent later use
   * it as their floor: a lower bound on the log index at which they can be applied.
   */
  readonly appliedIdx: number;
  /** The leader that the node follows, or 0 if it knows of none. */
  readonly leader: number;
}

export interface ConnectionHandlers {
  /** Called when the handshake is complete and requests may be sent. */
  opened(hello: NodeHello): void;
  replied(reply: ServerReply): void;
  /**
   * Called once when the connection fails or closes, unless the client called `close()`. It is
   * never called synchronously. If `opened` was not called first, no request was sent.
   *
   * `cause` is `OMNIKV_UNREACHABLE`, `OMNIKV_WRONG_CLUSTER`, `OMNIKV_PROTOCOL`,
   * `OMNIKV_CERTIFICATE`, `OMNIKV_NOT_ALLOWED`, `OMNIKV_TOO_MANY_CLIENTS` or
   * `OMNIKV_SHUTTING_DOWN`, or the error from looking up the node's address or the client's
   * credentials.
   */
  closed(cause: OmnikvError): void;
  /** Called when the connection can accept requests again after `send()` returned false. */
  drained(): void;
}
