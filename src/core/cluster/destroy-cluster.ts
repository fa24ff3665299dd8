/**
 * Removes the files that `init` and the nodes created, and leaves all other files alone. Data that
 * was moved aside is kept, too.
 *
 * Before the first node is stopped, a check makes sure that everything can be removed.
 * `finishDestroy` completes a destroy that was interrupted.
 */

import { existsSync } from 'node:fs';

import { omnikv } from '../base/advice/index.ts';
import { requireOwner } from '../base/platform/node/ownership.ts';
import { withCliLock } from './directory/cli-lock.ts';
import type { OnStep } from '../admin/nodes/managed-cluster.ts';
import { reading, removeIfEmpty, removeIfThere } from './directory/cluster-files.ts';
import { requireSeparate } from './directory/cluster-identity.ts';
import { OmnikvError } from '../base/errors.ts';
import { findCluster, placeAt } from './directory/find-cluster.ts';
import type { Cluster, Place, ClusterFeature } from './directory/cluster-handle.ts';
import { listSetAside, moveAside, moveBackCommand } from './directory/move-aside.ts';
import { listOwn } from './directory/own-files.ts';
import {
  checkRemoval,
  listKept,
  planRemoval,
  removeAll,
  removeRunDirectory,
  type KeptTarget,
  type RemovalPlan,
} from './directory/removal-plan.ts';
import { removeSocketDirectory } from './directory/socket-directory.ts';
import { inspectNodes, isLive } from './processes/node-process.ts';
import { stopNodes, type StopReport } from './processes/stop-nodes.ts';

export interface DestroyReport {
  readonly stoppedCount: number;
  /** The files in the cluster's folders that were kept, because nothing proves that they are its own. */
  readonly keptPaths: readonly string[];
  /** The links that were removed, if any, and the folders outside the cluster directory to which they led. */
  readonly keptTargets?: readonly KeptTarget[];
  /** Node data that was moved aside, such as by `init --force`, `join` or a membership change. */
  readonly setAsidePaths: readonly string[];
  /** The archive of `--backup`, which is never removed. `isComplete` is false if it may lack the last writes. */
  readonly archive?: { readonly location: string; readonly isComplete: boolean };
  /** If the data was kept: where the cluster is now, and a shell command that moves it back. */
  readonly moved?: { readonly to: string; readonly undoCommand: string };
}

interface DestroyOptions {
  /** Moves the data, settings and keys aside, and removes only the other files. */
  readonly keepsData?: boolean | undefined;
  readonly onStep?: OnStep | undefined;
  /** Called before the nodes stop. Resolves to undefined if the cluster has no archive. */
  readonly completeArchive?: () => Promise<KeptArchive | undefined>;
}

export interface KeptArchive {
  /** Undefined if this directory's settings do not name the archive. */
  readonly location: string | undefined;
  /** The data is moved aside unless the archive has all writes of the stopped nodes (Y70). */
  readonly isComplete: (stopped: StopReport) => Promise<boolean>;
}

export async function destroyCluster(
  cluster: Cluster,
  options: DestroyOptions = {},
): Promise<DestroyReport> {
  const { layout, pids } = cluster;
  requireSeparate(cluster);
  if (options.keepsData === true) requireSeparate(cluster, 'config', 'tls');
  // The owner could not move back what root has put into a directory of its own.
  if (options.keepsData === true) requireOwner(layout, pids);
  checkRemoval(await planRemoval(cluster));
  const setAsidePaths = reading(layout.dataDirectory, () => listSetAside(cluster));
  const companions = cluster.features.flatMap(({ companion }) => companion ?? []);
  for (const { followsLog, stop } of companions) if (!followsLog) await stop(cluster, 'destroy');
  const kept = await options.completeArchive?.();
  for (const { followsLog, stop } of companions) if (followsLog) await stop(cluster, 'destroy');
  const stopped = await stopNodes(cluster, { pids, onStep: options.onStep });
  const isComplete = (await kept?.isComplete(stopped)) ?? true;
  const lock = { ...options, anyUser: true };
  const outcome = await withCliLock(cluster, lock, async (): Promise<Outcome> => {
    // A concurrent destroy has already removed the cluster.
    if (cluster.fileSystem.status(layout.clusterFile) === undefined) return { keptPaths: [] };
    await requireStillStopped(cluster);
    // Plan again, because nodes create and remove files while they stop.
    const plan = await planRemoval(cluster);
    checkRemoval(plan);
    removeSocketDirectory(cluster);
    const losesWrites = !isComplete && plan.files.some((path) => path.endsWith('.seg'));
    if (options.keepsData === true || losesWrites) return setAside(cluster, plan.files);
    return remove(cluster, plan);
  });
  if (outcome.moved === undefined) removeRunDirectory(cluster);
  else removeIfEmpty(layout.runDirectory);
  const stoppedCount = stopped.nodes.filter((node) => node.outcome !== 'alreadyDown').length;
  const location = kept?.location;
  const archive = location !== undefined && { archive: { location, isComplete } };
  return { stoppedCount, ...outcome, setAsidePaths, ...archive };
}

type Outcome = Pick<DestroyReport, 'keptPaths' | 'keptTargets' | 'moved'>;

function remove(remains: Place, plan: RemovalPlan): Outcome {
  const keptTargets = plan.links.filter(({ target }) => target !== undefined);
  return { keptPaths: removeAll(remains, plan), ...(keptTargets.length > 0 && { keptTargets }) };
}

/** The folders stay, because they may be links to other disks, to which the files must return. */
function setAside(cluster: Cluster, removable: readonly string[]): Outcome {
  // An incomplete archive leads here too, which is known only after the nodes have stopped.
  requireSeparate(cluster, 'config', 'tls');
  const runtime = listOwn(cluster, 'runtime').filter(({ path }) => removable.includes(path));
  // These files say where the cluster belongs, and whether `dev` may use it.
  const records = runtime.filter(({ name }) =>
    /^config\/cluster\.toml\.(?:dev|origin)$/.test(name),
  );
  const kept = [...listOwn(cluster, 'cluster', 'settings', 'rescue'), ...records];
  const moved = moveAside(cluster, kept);
  for (const { path } of runtime) removeIfThere(cluster.fileSystem, path);
  return {
    keptPaths: listKept(cluster).map(({ name }) => name),
    moved: { to: moved.target, undoCommand: moveBackCommand(moved) },
  };
}

/**
 * Completes an interrupted destroy, or returns undefined if there was none. No node can be running,
 * because `destroyCluster` stops them before it removes any file.
 */
export async function finishDestroy(
  directory: string,
  features: readonly ClusterFeature[],
): Promise<DestroyReport | undefined> {
  const remains = { ...placeAt(directory, features), pids: [] };
  const { layout } = remains;
  const isInterrupted = () => existsSync(layout.destroyedFile) && !existsSync(layout.clusterFile);
  if (!isInterrupted()) return undefined;
  const setAsidePaths = reading(layout.dataDirectory, () => listSetAside(remains));
  const outcome = await withCliLock(remains, { anyUser: true }, async () => {
    return isInterrupted() ? remove(remains, await planRemoval(remains)) : { keptPaths: [] };
  });
  removeRunDirectory(remains);
  return { stoppedCount: 0, ...outcome, setAsidePaths };
}

/**
 * The lock was not held while the nodes stopped, so another command may have started nodes or
 * created a new cluster here.
 */
async function requireStillStopped(cluster: Cluster): Promise<void> {
  const { layout, features } = cluster;
  const { clusterId } = findCluster({ directory: layout.directory, features });
  const live = (await inspectNodes(cluster)).filter(({ process }) => isLive(process));
  if (live.length === 0 && clusterId === cluster.clusterId) return;
  const what = live.length === 0 ? 'another cluster was created here' : 'nodes were started';
  throw new OmnikvError('OMNIKV_CLUSTER_RUNNING', `${what} meanwhile, and nothing was removed`, {
    suggestions: [omnikv`status`, omnikv`destroy --yes`],
  });
}
