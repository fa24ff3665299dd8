/** A `Connector` that reaches nodes through the transport's `ClientConnection`. */

import { bytesOfHex } from '../../base/bytes.ts';
import type { Endpoint, Endpoints } from '../../base/endpoint.ts';
import { OmnikvError } from '../../base/errors.ts';
import type { Credentials } from '../../transport/credentials.ts';
import type { Scheduler } from '../../base/platform/ports/index.ts';
import { ClientConnection } from '../../transport/client-connection.ts';
import { versionOfRequest } from '../../store/wire/requests.ts';
import { AddressBook } from './address-book.ts';
import type { ConnectionHandlers, Connector, NodeConnection } from './connector.ts';
import { REMOTE_CONNECT_TIMEOUT_MS } from './node-link.ts';

export interface SocketConnectorOptions {
  readonly clusterId: string;
  readonly nodes: Endpoints;
  /** Called for each TCP connection. */
  readonly credentials?: (() => Credentials) | undefined;
  readonly scheduler: Scheduler;
}

export function socketConnector(options: SocketConnectorOptions): Connector {
  const clusterId = bytesOfClusterId(options.clusterId);
  const { scheduler } = options;
  return (pid, handlers) => {
    let endpoint: Endpoint;
    let credentials: Credentials | undefined;
    try {
      endpoint = options.nodes.get(pid)!();
      if (endpoint.kind === 'tcp') credentials = options.credentials?.();
    } catch (error) {
      if (!(error instanceof OmnikvError)) throw error;
      return neverOpened(error, handlers, scheduler);
    }
    const book = options.nodes instanceof AddressBook ? options.nodes : undefined;
    const connection = new ClientConnection({
      endpoint,
      clusterId,
      credentials,
      spareCredentials: book?.spareCredentials,
      // A seed has a negative id, and any node may answer there.
      pid: Math.max(pid, 0),
      detour: book?.detourTo(pid),
      claimedLogin: book?.claimedLogin,
      handshakeTimeoutMs: endpoint.kind === 'tcp' ? REMOTE_CONNECT_TIMEOUT_MS : undefined,
      scheduler,
      handlers,
    });
    return {
      send: (request) => {
        // An older node closes the connection if it receives a request that it does not know (N5).
        if (connection.version >= versionOfRequest(request.body)) return connection.send(request);
        scheduler.defer(() => {
          const code = 'OMNIKV_UPGRADE_PENDING';
          const message = `node ${pid} runs an older omnikv, and must be restarted with this version`;
          handlers.replied({ id: request.id, body: { kind: 'refused', code, message, leader: 0 } });
        });
        return true;
      },
      receivedBytes: () => connection.receivedBytes,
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
