/**
 * The feature levels that a restart of the gateway involves. The gateway cannot serve without level
 * 4, so a running one is not replaced until the cluster has it. Only some commands need a higher one.
 */

import { obstacleIn } from '../../../base/error-texts.js';
import { lastAnswerOf, RejectionError } from '../../../logic/redis-commands/batch/answers.js';
import { OLDER_LEADER } from '../../../logic/redis-commands/batch/hidden-command.js';
import { HIDDEN } from '../../../logic/redis-commands/batch/hidden-commands.js';
import type { Client } from '../../../runtime/client/index.js';
import { errorIdOf, OmnikvError } from '../../../base/errors.js';
import { encodeBatch, ownUnit } from '../../../logic/redis-commands/batch/batch.js';
import { decodeResults } from '../../../logic/redis-commands/batch/results.js';
import { RAISED_LEVEL } from '../../../logic/redis-commands/commands/feature-level.js';
import { connectToCluster } from '../directory/connect-to-cluster.js';
import { locateCluster, type Cluster } from '../directory/find-cluster.js';

export type LevelOutcome =
  | { readonly kind: 'reached'; readonly level: number }
  | { readonly kind: 'unchanged'; readonly reason: string };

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
    if (!(error instanceof OmnikvError || error instanceof RejectionError)) throw error;
    return { kind: 'unchanged', reason: obstacleIn(error.message) };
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
  const batch = encodeBatch([ownUnit([HIDDEN.raiseLevel.encode([])])]);
  const answer = await client.send({ kind: 'redis', batch });
  const [result] = decodeResults(answer.results).results;
  const level = HIDDEN.raiseLevel.decode(result && lastAnswerOf(result));
  // An older leader replies with the highest level that it knows.
  return level >= RAISED_LEVEL
    ? { kind: 'reached', level }
    : { kind: 'unchanged', reason: OLDER_LEADER };
}
