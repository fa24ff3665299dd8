/**
 * The transport-independent interface between a client and a node.
 *
 * A connection calls `opened` at most once, after the handshake. It ends with exactly one `closed`,
 * which is its last callback. No handler is called before the connector has returned, or after the
 * owner has called `close`.
 */

import type { Clock, Random, Scheduler } from '../../base/platform/ports/index.ts';
import type { ClientRequest } from '../../store/wire/client-messages.ts';
import type { ConnectionHandlers } from '../../store/wire/connection-handlers.ts';

export type { ConnectionHandlers, NodeHello } from '../../store/wire/connection-handlers.ts';

/** The client's sources of time and randomness, which tests and the simulator replace. */
export interface ClientPorts {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
}

export interface NodeConnection {
  /**
   * Queues a request on an open connection. A result of false means that the request was queued,
   * but the caller must wait for `drained` before it sends more. Over a socket, requests from one
   * turn of the event loop are sent in one write.
   */
  send(request: ClientRequest): boolean;
  /** The bytes received so far, which grow while a response is still incomplete. */
  receivedBytes?(): number;
  close(): void;
}

export type Connector = (pid: number, handlers: ConnectionHandlers) => NodeConnection;
