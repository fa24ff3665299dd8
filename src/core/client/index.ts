/** The client for code inside omnikv. Programs use `omnikv/client`, whose entry point is api/. */

import { OmnikvError } from '../base/errors.ts';
import { MAX_CLIENT_SESSIONS } from '../base/limits.ts';
import { CallbackClient } from './callback-client.ts';
import { Client } from './client.ts';
import { AddressBook } from './dispatch/address-book.ts';
import type { HandleOptions } from './options.ts';
import { realPorts } from './real-ports.ts';
import { socketConnector } from './dispatch/socket-connector.ts';

export type { Client, Request, ResponseTo } from './client.ts';
export type {
  ClientPorts,
  ConnectionHandlers,
  Connector,
  NodeConnection,
  NodeHello,
} from './dispatch/connector.ts';
export type { CallOptions, HandleOptions, ScanOptions, SendOptions } from './options.ts';
export { repeatHandOver } from './hand-over.ts';
export { persistentClient } from './persistent-client.ts';
export { ConditionFailedError, expectReply, nodeStatus } from './results.ts';
export { scanAll, scanPages, type ScanPage } from './scan-pages.ts';
export { formatRequestId, parseRequestId, type RequestId } from './exchanges/request-id.ts';
export { checkKey, checkValue } from '../store/kv/model/validate.ts';
export { MAX_U64, parseU64, type Value } from '../store/kv/model/value.ts';
export type { OperationReply } from '../store/kv/operations/command.ts';
export type { VersionedValue } from '../store/kv/model/value.ts';
export type { Condition, Operation } from '../store/kv/operations/index.ts';
export type { Consistency, ScanItem } from '../store/wire/client-messages.ts';
export type { NodeStatus } from '../store/wire/node-status.ts';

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
