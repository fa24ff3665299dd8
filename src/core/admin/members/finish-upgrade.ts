/** Ends an upgrade by raising the feature level, which no rollback can undo (O8). */

import { omnikv } from '../../base/advice/index.ts';
import { errorIdOf, UnknownOutcomeError, type ErrorId } from '../../base/errors.ts';
import { readVersion } from '../../base/package-path.ts';
import type { Client } from '../../client/index.ts';
import { findLeader, noLeaderError } from '../nodes/find-leader.ts';
import type { ManagedCluster, OnStep } from '../nodes/managed-cluster.ts';
import { collectStatus } from '../status/cluster-status.ts';
import { obstacleToFinish, upgradeOf } from '../status/upgrade-overview.ts';

/** The two levels are equal if the upgrade is already finished. */
export interface FinishPlan {
  readonly from: number;
  readonly to: number;
}

/** After these errors, the leader has certainly appended nothing. */
const REJECTIONS: readonly (ErrorId | undefined)[] = ['OMNIKV_NOT_ALLOWED', undefined];

/** Changes nothing. Throws `OMNIKV_UPGRADE_PENDING`, or the error of `findLeader`. */
export async function checkFinish(
  cluster: ManagedCluster,
  timeoutMs: number,
  onStep?: OnStep,
): Promise<FinishPlan> {
  await findLeader(cluster, timeoutMs, { onStep });
  const status = await collectStatus(cluster, { timeoutMs });
  const upgrade = upgradeOf(status, readVersion());
  const { level, highestLevel } = upgrade;
  if (level === undefined) throw noLeaderError(status.nodes, status.quorum);
  if (level >= highestLevel) return { from: level, to: level };
  const obstacle = obstacleToFinish(upgrade);
  if (obstacle !== undefined) throw obstacle;
  return { from: level, to: highestLevel };
}

/**
 * Resolves once the level is applied. The client repeats the request until then, so an error may
 * follow an attempt that has appended the entry. An operator must not roll back after such an error.
 */
export async function finishUpgrade(client: Client, level: number): Promise<void> {
  try {
    await client.send({ kind: 'finishUpgrade', level });
  } catch (error) {
    if (REJECTIONS.includes(errorIdOf(error))) throw error;
    const message = `the feature level may have been raised: ${(error as Error).message}`;
    throw new UnknownOutcomeError(message, {
      requestId: undefined,
      suggestions: [omnikv`upgrade`, omnikv`upgrade finish`],
    });
  }
}
