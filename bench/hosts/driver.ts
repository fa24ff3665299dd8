/** The client of this checkout, for a cluster directory or an `omnikv://` URL. */

import { connectToCluster } from '../../src/core/cluster/directory/connect-to-cluster.ts';
import { locateCluster } from '../../src/core/cluster/directory/find-cluster.ts';
import type { Connect } from '../systems/system.ts';
import { CLIENT_FEATURES } from '../../src/features/client.ts';

export const connect: Connect = async ({ address, concurrency }) => {
  const name = address.startsWith('omnikv://') ? { url: address } : { directory: address };
  const client = await connectToCluster(locateCluster({ ...name, features: CLIENT_FEATURES }), {
    maxSessions: concurrency,
  });
  return {
    put: (key, sequence) => {
      const value = { kind: 'u64', value: BigInt(sequence) } as const;
      return client.send({ kind: 'put', key, value, condition: undefined });
    },
    get: (key) => client.send({ kind: 'get', key, consistency: 'linearizable' }),
    close: () => Promise.resolve(client.close()),
  };
};
