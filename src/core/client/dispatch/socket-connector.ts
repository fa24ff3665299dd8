/**
 * Reaches nodes over their Unix sockets: the transport's connection as a connector.
 */

import { bytesOfHex } from '../../bytes.js';
import type { Endpoint, Endpoints } from '../../endpoint.js';
import { OmnikvError } from '../../errors.js';
import type { Scheduler } from '../../platform/ports/index.js';
import { ClientConnection } from '../../transport/client-connection.js';
import { RELAY_VERSION } from '../../wire/handshake-codec.js';
import { REQUESTS } from '../../wire/requests.js';
import type { ConnectionHandlers, Connector, NodeConnection } from './connector.js';

export interface SocketConnectorOptions {
  readonly clusterId: string;
  readonly nodes: Endpoints;
  readonly scheduler: Scheduler;
}

export function socketConnector(options: SocketConnectorOptions): Connector {
  const clusterId = bytesOfClusterId(options.clusterId);
  const { scheduler } = options;
  return (pid, handlers) => {
    let endpoint: Endpoint;
    try {
      endpoint = options.nodes.get(pid)!();
    } catch (error) {
      if (!(error instanceof OmnikvError)) throw error;
      return neverOpened(error, handlers, scheduler);
    }
    const connection = new ClientConnection({ endpoint, clusterId, pid, scheduler, handlers });
    return {
      send: (request) => {
        const { version } = connection;
        // An older node would close the connection over what it does not know (N5).
        if (version >= REQUESTS[request.body.kind].sinceVersion) {
          const isRelayable = request.isRelayable === true && version >= RELAY_VERSION;
          return connection.send(
            isRelayable === request.isRelayable ? request : { ...request, isRelayable },
          );
        }
        scheduler.defer(() => {
          const message = `node ${pid} is of a version without ${request.body.kind}`;
          const code =
            request.body.kind === 'handOver' ? 'OMNIKV_NOT_HANDED_OVER' : 'OMNIKV_PROTOCOL';
          handlers.replied({ id: request.id, body: { kind: 'refused', code, message, leader: 0 } });
        });
        return true;
      },
      close: () => connection.close(),
    };
  };
}

function neverOpened(
  cause: OmnikvError,
  handlers: ConnectionHandlers,
  scheduler: Scheduler,
): NodeConnection {
  scheduler.defer(() => handlers.closed(cause));
  return { send: () => false, close: () => undefined };
}

function bytesOfClusterId(text: string): Uint8Array {
  const hex = text.replaceAll('-', '').toLowerCase();
  if (!/^[0-9a-f]{32}$/.test(hex)) {
    throw new OmnikvError('OMNIKV_USAGE', `a cluster id is 32 hex digits, not "${text}"`);
  }
  return bytesOfHex(hex);
}
