/** The client for code inside omnikv. Programs use `omnikv/client`, whose entry point is api/. */

import { OmnikvError } from '../../base/errors.js';
import { MAX_CLIENT_SESSIONS } from '../../base/limits.js';
import { CallbackClient } from './callback-client.js';
import { Client } from './client.js';
import { AddressBook } from './dispatch/address-book.js';
import type { HandleOptions } from './options.js';
import { realPorts } from './real-ports.js';
import { socketConnector } from './dispatch/socket-connector.js';

export type { Client, Request, ResponseTo } from './client.js';
export type {
  ClientPorts,
  ConnectionHandlers,
  Connector,
  NodeConnection,
  NodeHello,
} from './dispatch/connector.js';
export type { CallOptions, HandleOptions, ScanOptions, SendOptions } from './options.js';
export { repeatHandOver } from './hand-over.js';
export { persistentClient } from './persistent-client.js';
export { ConditionFailedError, expectReply, nodeStatus } from './results.js';
export { scanAll, scanPages, type ScanPage } from './scan-pages.js';
export { formatRequestId, parseRequestId, type RequestId } from './exchanges/request-id.js';
export { checkKey, checkValue } from '../../logic/kv/model/validate.js';
export { MAX_U64, parseU64, type Value } from '../../logic/kv/model/value.js';
export type { OperationReply } from '../../logic/kv/operations/command.js';
export type { VersionedValue } from '../../logic/kv/model/value.js';
export type { Condition, Operation } from '../../logic/kv/operations/index.js';
export type { Consistency, ScanItem } from '../../logic/wire/client-messages.js';
export type { NodeStatus } from '../../logic/wire/node-status.js';

/**
 * Returns a client that connects on its first call. Throws OMNIKV_USAGE for invalid options.
 *
 * Pending calls keep the process alive; idle connections do not.
 */
export function openHandle(options: HandleOptions): Client {
  const findNodes = (): readonly number[] => {
    const pids = [...options.nodes.keys()];
    return options.onlyNode === undefined ? pids : [options.onlyNode];
  };
  if (findNodes().length === 0)
    throw new OmnikvError('OMNIKV_USAGE', 'a cluster has at least one node');
  const ports = options.ports ?? realPorts;
  const { clusterId, nodes, deadlineMs, signal } = options;
  const { scheduler } = ports;
  const addresses = nodes instanceof AddressBook ? nodes : undefined;
  const credentials = addresses && (() => addresses.credentials());
  const connector =
    options.connector ?? socketConnector({ clusterId, nodes, credentials, scheduler });
  const sender = new CallbackClient({
    addresses,
    findNodes: () => {
      try {
        return findNodes();
      } catch {
        // An empty list makes the dispatcher keep the nodes that it already knows.
        return [];
      }
    },
    connector: (pid, handlers) =>
      connector(pid, {
        ...handlers,
        opened: (hello) => {
          options.onConnected?.();
          handlers.opened(hello);
        },
      }),
    ports,
    maxSessions: options.maxSessions ?? MAX_CLIENT_SESSIONS,
    deadlineMs,
    signal,
    isPersistent: options.isPersistent,
  });
  return new Client(sender);
}
