/** The functions of the deprecated `Client` API, which `Kv` replaces. */

import { startRecording } from '../../tools/checker/recording.js';
import {
  Client as SendingClient,
  type Request,
  type ResponseTo,
  type Sender,
} from '../../runtime/client/client.js';
import * as requestIds from '../../runtime/client/exchanges/request-id.js';
import { openHandle } from '../../runtime/client/index.js';
import type { CallOptions, SendOptions } from '../../runtime/client/options.js';
import { unixEndpoint } from '../../base/endpoint.js';
import type { OmnikvError } from '../../base/errors.js';
import * as validate from '../../logic/kv/model/validate.js';
import * as values from '../../logic/kv/model/value.js';
import { LegacyHandle } from './client-handle.js';
import type { Client, Operation, RecordHistoryOptions, SocketOptions } from './client-types.js';

/**
 * Returns a handle that connects on its first call.
 *
 * @deprecated Use `await connect({ dir })` of `omnikv/client`.
 */
export function connect(options: SocketOptions): Client {
  const { clusterId, deadlineMs, ports, connector, maxSessions } = options;
  const nodes = new Map([...options.nodes].map(([pid, path]) => [pid, () => unixEndpoint(path)]));
  const { sender } = openHandle({ clusterId, nodes, deadlineMs, ports, connector, maxSessions });
  return new LegacyHandle(sender, ports?.clock);
}

/**
 * Wraps a handle so that its writes and linearizable reads are recorded for `omnikv check`. An
 * `execute` with a `requestId` is not recorded, because an earlier attempt may have taken effect.
 *
 * @deprecated Use `startCluster({ record: true })` of `omnikv/testing`.
 */
export function recordHistory(client: Client, options: RecordHistoryOptions): Client {
  const { sender } = startRecording(options)(new SendingClient(senderOver(client)));
  const recorded: Client = new LegacyHandle(sender);
  // These calls are not recorded, so they go directly to the wrapped client.
  recorded.scan = (...args) => client.scan(...args);
  recorded.scanPages = (...args) => client.scanPages(...args);
  recorded.status = (...args) => client.status(...args);
  recorded.ping = (...args) => client.ping(...args);
  recorded.reloadFaults = (...args) => client.reloadFaults(...args);
  recorded.moveLeader = (...args) => client.moveLeader(...args);
  return recorded;
}

/**
 * Sends gets and operations through the public methods, because a program may pass its own
 * `Client`.
 */
function senderOver(client: Client): Sender {
  const send = async (
    request: Request,
    options: SendOptions & CallOptions,
  ): Promise<ResponseTo<Request>> => {
    if (request.kind !== 'get') {
      const method = options.isOneShot === true ? 'execute' : 'change';
      return await client[method](request as Operation, options);
    }
    const found = await client.get(request.key, options);
    return { kind: 'value', found, appliedIdx: found?.appliedIdx ?? 0 };
  };
  return {
    send: (request, options, settle) => {
      // A `LegacyHandle` has no locks or watches, so its signals are those of its callers.
      send(request, options as SendOptions & CallOptions).then(
        (response) => settle.resolve(response as ResponseTo<typeof request>),
        (error: unknown) => settle.reject(error as OmnikvError),
      );
    },
    close: () => client.close(),
  };
}

/** @deprecated Write `2n ** 64n - 1n`. */
export const MAX_U64 = values.MAX_U64;
/** @deprecated Use `BigInt(text)`. */
export const parseU64 = values.parseU64;
/** @deprecated Every call checks its key. */
export const checkKey = validate.checkKey;
/** @deprecated Every call checks its value. */
export const checkValue = validate.checkValue;
/** @deprecated Only `Client` uses request ids. */
export const formatRequestId = requestIds.formatRequestId;
/** @deprecated Only `Client` uses request ids. */
export const parseRequestId = requestIds.parseRequestId;
