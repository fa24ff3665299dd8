/**
 * The feature levels that a restart of the gateway involves. The gateway cannot serve without level
 * 4, so a running one is not replaced until the cluster has it. Only some commands need a higher one.
 */

import type { Client } from '../../../runtime/client/index.js';
import { errorIdOf, OmnikvError } from '../../../base/errors.js';
import { encodeBatch, ownUnit } from '../../../logic/redis-commands/batch/batch.js';
import { decodeResults } from '../../../logic/redis-commands/batch/results.js';
import { RAISE_LEVEL, RAISED_LEVEL } from '../../../logic/redis-commands/commands/feature-level.js';
import { connectToCluster } from '../directory/connect-to-cluster.js';
import { locateCluster, type Cluster } from '../directory/find-cluster.js';

export type LevelOutcome =
  | { readonly kind: 'reached'; readonly level: number }
  | { readonly kind: 'unchanged'; readonly reason: string };

const UPGRADE_PENDING = /^ERR OMNIKV_UPGRADE_PENDING .*?, but /;
const OLDER_LEADER =
  'the leader runs an older omnikv. Install this version and run: omnikv restart --rolling';

/**
 * Raises the cluster to the feature level that the gateway needs, with an empty batch. Throws
 * `OMNIKV_UPGRADE_PENDING`, which names the node, if the cluster cannot reach that level. Any other
 * failure is only returned, because a gateway may start while the nodes are down.
 */
export async function requireRedisLevel(cluster: Cluster): Promise<OmnikvError | undefined> {
  const client = await connect(cluster);
  const batch = new Uint8Array();
  try {
    await client.send({ kind: 'redis', batch }).catch((error: unknown) => {
      if (errorIdOf(error) !== 'OMNIKV_NOT_ALLOWED') throw error;
      return client.send({ kind: 'redisRead', batch });
    });
    return undefined;
  } catch (error) {
    if (!(error instanceof OmnikvError)) throw error;
    if (error.code !== 'OMNIKV_UPGRADE_PENDING') return error;
    throw new OmnikvError(error.code, `the Redis gateway was not restarted: ${error.message}`);
  } finally {
    client.close();
  }
}

/**
 * Raises the cluster to the level of all Redis commands, if every member supports it. Left to the
 * first command that needs it, the step could fall on a day when a member is down, and fail.
 */
export async function raiseRedisLevel(cluster: Cluster): Promise<LevelOutcome> {
  const client = await connect(cluster);
  try {
    return await requestLevel(client);
  } catch (error) {
    if (!(error instanceof OmnikvError)) throw error;
    return { kind: 'unchanged', reason: error.message };
  } finally {
    client.close();
  }
}

/** A guest directory is passed as a cluster without nodes, which lacks its seeds and credentials. */
function connect(cluster: Cluster): Promise<Client> {
  const { pids, layout } = cluster;
  return connectToCluster(
    pids.length > 0 ? cluster : locateCluster({ directory: layout.directory }),
  );
}

async function requestLevel(client: Pick<Client, 'send'>): Promise<LevelOutcome> {
  const batch = encodeBatch([ownUnit([[RAISE_LEVEL]])]);
  const answer = await client.send({ kind: 'redis', batch });
  const [result] = decodeResults(answer.results).results;
  if (result?.kind === 'discarded') {
    return { kind: 'unchanged', reason: result.error.replace(UPGRADE_PENDING, '') };
  }
  // A leader of release 0.3.0 replies that the command is unknown, and a later one with its own level.
  const level = result?.kind === 'reply' ? Number(result.reply.slice(1)) : 0;
  return level >= RAISED_LEVEL
    ? { kind: 'reached', level }
    : { kind: 'unchanged', reason: OLDER_LEADER };
}
