/**
 * omnikv's client, with one session for each caller.
 *
 * The code is loaded from the checkout whose cluster is measured. The types are those of this
 * checkout.
 */

import type { HandleOptions } from '../../src/core/runtime/client/index.js';
import type * as Compat from '../../src/core/entry-points/compat/client.js';
import type { Client } from '../../src/core/entry-points/compat/client-types.js';
import { existsSync } from 'node:fs';
import type { Connect } from '../systems/system.js';
import { valueOf } from '../load/values.js';

interface Address {
  readonly clientUrl: string;
  readonly clusterId: string;
  readonly sockets: readonly (readonly [number, string])[];
}

/** In the second release, `connect` has another meaning and the same handle is called `openHandle`. */
interface EarlierLibrary {
  readonly connect?: typeof Compat.connect;
  readonly openHandle: (options: HandleOptions) => Client;
}

/** Opens the handle that every checkout has: one method per call, with tagged values. */
async function openClient(
  { clientUrl, clusterId, sockets }: Address,
  maxSessions: number,
): Promise<Client> {
  const compatUrl = ['../../entry-points/compat/client.js', '../compat/client.js']
    .map((path) => new URL(path, clientUrl))
    .find((url) => existsSync(url));
  const library = (await import(compatUrl?.href ?? clientUrl)) as EarlierLibrary;
  if (library.connect !== undefined)
    return library.connect({ clusterId, nodes: new Map(sockets), maxSessions });
  const nodes = new Map(
    sockets.map(([pid, path]) => [pid, () => ({ kind: 'unix', path }) as const]),
  );
  return library.openHandle({ clusterId, nodes, maxSessions });
}

export const connect: Connect = async ({ address, concurrency, valueBytes }) => {
  const client = await openClient(JSON.parse(address) as Address, concurrency);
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
