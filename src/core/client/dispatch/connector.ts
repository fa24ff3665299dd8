/**
 * How a client reaches a node, over whatever transport.
 *
 * A connection is announced once by `opened` (after the handshake) or never, and ends with exactly one
 * `closed`; nothing comes after that. No handler is called before the connector has returned, and
 * none after the owner has called `close`.
 */

import type { Clock, Random, Scheduler } from '../../platform/ports/index.js';
import type { ClientRequest } from '../../wire/client-messages.js';
import type { ConnectionHandlers } from '../../wire/connection-handlers.js';

export type { ConnectionHandlers, NodeHello } from '../../wire/connection-handlers.js';

/** What a client needs of the machine. */
export interface ClientPorts {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
}

export interface NodeConnection {
  /** Only when open. False: taken, but no more before `drained`. One turn leaves in one write. */
  send(request: ClientRequest): boolean;
  close(): void;
}

export type Connector = (pid: number, handlers: ConnectionHandlers) => NodeConnection;
