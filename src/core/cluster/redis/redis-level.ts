/** Protects a running gateway from being replaced by one that the cluster cannot serve yet. */

import { errorIdOf, OmnikvError } from '../../errors.js';
import { connectToCluster } from '../directory/connect-to-cluster.js';
import type { ClusterLocation } from '../directory/find-cluster.js';

/**
 * Raises the cluster to the feature level that the gateway needs, with an empty batch. Throws
 * `OMNIKV_UPGRADE_PENDING`, which names the node, if the cluster cannot reach that level. Any other
 * failure is ignored, because a gateway may start while the nodes are down.
 */
export async function requireRedisLevel(cluster: ClusterLocation): Promise<void> {
  const client = await connectToCluster(cluster);
  const batch = new Uint8Array();
  try {
    await client.send({ kind: 'redis', batch }).catch((error: unknown) => {
      if (errorIdOf(error) !== 'OMNIKV_NOT_ALLOWED') throw error;
      return client.send({ kind: 'redisRead', batch });
    });
  } catch (error) {
    if (!(error instanceof OmnikvError)) throw error;
    if (error.code !== 'OMNIKV_UPGRADE_PENDING') return;
    throw new OmnikvError(error.code, `the Redis gateway was not restarted: ${error.message}`);
  } finally {
    client.close();
  }
}
