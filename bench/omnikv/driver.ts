/**
 * The client of omnikv: a session for each caller.
 *
 * It comes from the checkout whose cluster is measured; its types are this one's.
 */

import type * as ClientLibrary from '../../src/core/client/index.js';
import type * as EndpointLibrary from '../../src/core/endpoint.js';
import type { Endpoints } from '../../src/core/endpoint.js';
import { existsSync } from 'node:fs';
import type { Connect } from '../system.js';
import { valueOf } from '../values.js';

interface Address {
  readonly clientUrl: string;
  readonly clusterId: string;
  readonly sockets: readonly (readonly [number, string])[];
}

/** What `openHandle` was called before; the gate measures against such checkouts. */
interface EarlierLibrary {
  readonly connect?: typeof ClientLibrary.openHandle;
}

/** Earlier checkouts have no endpoints: they take the path of a socket itself. */
async function nodesFor({ clientUrl, sockets }: Address): Promise<Endpoints> {
  const url = new URL('../endpoint.js', clientUrl);
  if (!existsSync(url)) return new Map(sockets) as ReadonlyMap<number, unknown> as Endpoints;
  const { unixEndpoint } = (await import(url.href)) as typeof EndpointLibrary;
  return new Map(sockets.map(([pid, path]) => [pid, () => unixEndpoint(path)]));
}

export const connect: Connect = async ({ address, concurrency, valueBytes }) => {
  const given = JSON.parse(address) as Address;
  const { clientUrl, clusterId } = given;
  const library = (await import(clientUrl)) as typeof ClientLibrary & EarlierLibrary;
  const openHandle = library.connect ?? library.openHandle;
  const client = openHandle({
    clusterId,
    nodes: await nodesFor(given),
    maxSessions: concurrency,
  });
  return {
    put: (key, sequence) => {
      if (valueBytes === 8) return client.put(key, BigInt(sequence));
      return client.put(key, { kind: 'bytes', value: valueOf(valueBytes, sequence) });
    },
    get: (key) => client.get(key),
    close: async () => {
      client.close();
      await Promise.resolve();
    },
  };
};
