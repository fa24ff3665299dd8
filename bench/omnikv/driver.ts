/**
 * omnikv's client, with one session for each caller.
 *
 * The code is loaded from the checkout whose cluster is measured. The types are those of this
 * checkout.
 */

import type { Value } from '../../src/core/store/kv/model/value.ts';
import type * as Library from '../../src/core/client/index.ts';
import type { Connect } from '../systems/system.ts';
import { valueOf } from '../load/values.ts';

interface Address {
  readonly clientUrl: string;
  readonly clusterId: string;
  readonly sockets: readonly (readonly [number, string])[];
}

export const connect: Connect = async ({ address, concurrency, valueBytes }) => {
  const { clientUrl, clusterId, sockets } = JSON.parse(address) as Address;
  const { openHandle } = (await import(clientUrl)) as typeof Library;
  const nodes = new Map(
    sockets.map(([pid, path]) => [pid, () => ({ kind: 'unix', path }) as const]),
  );
  const client = openHandle({ clusterId, nodes, maxSessions: concurrency });
  return {
    put: async (key, sequence) => {
      const value: Value =
        valueBytes === 8
          ? { kind: 'u64', value: BigInt(sequence) }
          : { kind: 'bytes', value: valueOf(valueBytes, sequence) };
      const reply = await client.send({ kind: 'put', key, value, condition: undefined });
      if (reply.kind !== 'stored') throw new Error(`a put was answered with ${reply.kind}`);
    },
    get: (key) => client.send({ kind: 'get', key, consistency: 'linearizable' }),
    close: async () => {
      client.close();
      await Promise.resolve();
    },
  };
};
