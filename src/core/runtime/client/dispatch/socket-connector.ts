/** A `Connector` that reaches nodes through the transport's `ClientConnection`. */

import { bytesOfHex } from '../../../base/bytes.js';
import type { Endpoint, Endpoints } from '../../../base/endpoint.js';
import { OmnikvError } from '../../../base/errors.js';
import type { Credentials } from '../../../base/identity.js';
import type { Scheduler } from '../../../io/platform/ports/index.js';
import { ClientConnection } from '../../../io/transport/client-connection.js';
import { COORDINATION_VERSION, RELAY_VERSION } from '../../../logic/wire/handshake-codec.js';
import { bodyForVersion, versionOfRequest } from '../../../logic/wire/requests.js';
import { AddressBook } from './address-book.js';
import type { ConnectionHandlers, Connector, NodeConnection } from './connector.js';
import { REMOTE_CONNECT_TIMEOUT_MS } from './node-link.js';
import type { Violation } from '../../../logic/kv/model/validate.js';
import type { ClientRequestBody } from '../../../logic/wire/client-messages.js';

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
        const { version } = connection;
        const body = bodyForVersion(request.body, version);
        // An older node closes the connection if it receives a request that it does not know (N5).
        if (version >= versionOfRequest(body)) {
          const isRelayable = request.isRelayable === true && version >= RELAY_VERSION;
          const isSame = isRelayable === request.isRelayable && body === request.body;
          return connection.send(isSame ? request : { ...request, body, isRelayable });
        }
        scheduler.defer(() => {
          const { code, message } = tooOld(pid, request.body);
          handlers.replied({ id: request.id, body: { kind: 'refused', code, message, leader: 0 } });
        });
        return true;
      },
      receivedBytes: () => connection.receivedBytes,
      close: () => connection.close(),
    };
  };
}

function tooOld(pid: number, body: ClientRequestBody): Violation {
  if (versionOfRequest(body) >= COORDINATION_VERSION) {
    const message = `node ${pid} runs an older omnikv, and must be restarted with this version`;
    return { code: 'OMNIKV_UPGRADE_PENDING', message };
  }
  const code = body.kind === 'handOver' ? 'OMNIKV_NOT_HANDED_OVER' : 'OMNIKV_PROTOCOL';
  return { code, message: `node ${pid} runs a version that does not support ${body.kind}` };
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
