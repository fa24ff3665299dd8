/**
 * Creates a cluster directory with `config/`, `data/`, `logs/` and `run/`.
 *
 * The marker file `config/cluster.toml`, which makes a directory a cluster, is written last, so an
 * interrupted init does not leave a cluster. The next init reports the leftovers, or moves them
 * aside in `replace` mode. Old data is never deleted (P10).
 */

import { randomBytes } from 'node:crypto';

import { advice, again, omnikv, startNodes, type Advice } from '../base/advice/index.ts';
import { CLUSTER_FORMAT } from '../config/cluster-config.ts';
import { withPortOffset, type NetworkConfig } from '../config/network-config.ts';
import type { Placement } from '../config/placement.ts';
import { renderClusterFile, renderNodeFile, type StorageSettings } from '../config/templates.ts';
import { adviceOf, hasCode, OmnikvError } from '../base/errors.ts';
import { MAX_INIT_NODES } from '../base/limits.ts';
import { nodeFileSystem } from '../base/platform/node/node-file-system.ts';
import { nodeRandom } from '../base/platform/node/node-random.ts';
import { socketSurroundings } from '../base/platform/surroundings.ts';
import { requireSystem } from '../base/platform/system.ts';
import { withCliLock } from './directory/cli-lock.ts';
import {
  ensureDirectory,
  isLink,
  listIfThere,
  reading,
  requireLinkTarget,
  removeIfEmpty,
  removeIfThere,
  writeFileAtomically,
  writing,
} from './directory/cluster-files.ts';
import { renewIdentity, requireSeparate } from './directory/cluster-identity.ts';
import { interruptedDestroy, locateCluster, placeAt } from './directory/find-cluster.ts';
import type {
  Cluster,
  ClusterEnvironment,
  Addition,
  ClusterFeature,
  Place,
} from './directory/cluster-handle.ts';
import { writeIgnoreFiles } from './directory/ignore-files.ts';
import { moveAside, requireMovable } from './directory/move-aside.ts';
import { isVacant, planDisks, reserveDisks, takeDisk } from './directory/node-disks.ts';
import {
  clusterNames,
  listOwn,
  listReplaced,
  nodeNames,
  requireNames,
  type Entry,
} from './directory/own-files.ts';
import { forgetNode, inspectNode, isLive } from './processes/node-process.ts';
import { requireNoOrphans } from './processes/orphaned-nodes.ts';
import { prepareSocketDirectory } from './directory/socket-directory.ts';

export const DEFAULT_INIT_NODES = 3;
/** No node has this id. */
const UNKNOWN_PID = 0;

export interface InitClusterOptions {
  readonly directory: string;
  readonly features: readonly ClusterFeature[];
  /** 1 to 9. */
  readonly nodeCount: number;
  /** `replace` first moves an existing cluster aside, and fails if one of its nodes is running. */
  readonly mode: 'new' | 'replace';
  /** Default: the environment of the current process. */
  readonly environment?: ClusterEnvironment;
  /** Storage settings for every node. Default: those of the template. */
  readonly storage?: StorageSettings | undefined;
  /** The addresses of node 1. Each further node gets the next port. Default: no port is open. */
  readonly network?: NetworkConfig | undefined;
  /** The zone and priority of each node, starting with node 1. */
  readonly placements?: readonly Placement[] | undefined;
  /**
   * Fills the new data directories before the marker file is written. If it fails, the new data
   * directories and configuration files are removed.
   */
  readonly fill?: ((cluster: Cluster) => Promise<void>) | undefined;
  /** What the cluster gets beyond its nodes. It is written in this order, after `fill`. */
  readonly additions?: readonly Addition[] | undefined;
}

export interface InitReport {
  readonly directory: string;
  readonly clusterId: string;
  readonly pids: readonly number[];
  /** Where `replace` put the old data; undefined if there was none. */
  readonly movedTo: string | undefined;
}

/** Throws `OMNIKV_CLUSTER_EXISTS`, `OMNIKV_CLUSTER_RUNNING`, `OMNIKV_USAGE`, `OMNIKV_IO`. */
export async function initCluster(options: InitClusterOptions): Promise<InitReport> {
  const { nodeCount } = options;
  const environment: ClusterEnvironment = options.environment ?? socketSurroundings();
  requireSystem(environment.platform);
  if (!Number.isInteger(nodeCount) || nodeCount < 1 || nodeCount > MAX_INIT_NODES) {
    const message = `a cluster has 1 to ${MAX_INIT_NODES} nodes, not ${nodeCount}`;
    throw new OmnikvError('OMNIKV_USAGE', message, {
      suggestions: [again({ nodes: DEFAULT_INIT_NODES })],
    });
  }
  // Reject a port that is too high before any file is written.
  if (options.network !== undefined) withPortOffset(options.network, nodeCount - 1);
  const place = placeAt(options.directory, options.features);
  const clusterId = randomBytes(16).toString('hex');
  const pids = Array.from({ length: nodeCount }, (_, index) => index + 1);
  const cluster: Cluster = { ...place, clusterId, pids, environment };
  // Check before the lock creates `run/`, so that a rejected init leaves no files.
  requireFreeNames(cluster, options);
  if (options.mode === 'new') requireNoCluster(cluster);
  return await withCliLock(cluster, { anyUser: options.mode === 'new' }, async () => {
    await requireNoOrphans(cluster);
    if (options.mode === 'new') requireNoCluster(cluster);
    const vacate = () => (options.mode === 'replace' ? replaceExisting(cluster) : undefined);
    const movedTo = await reserveDisks(cluster, planDisks(cluster, pids), vacate);
    await build(cluster, options).catch((error: unknown) => {
      throw movedTo === undefined ? error : withOldData(error, movedTo);
    });
    return { directory: place.layout.directory, clusterId, pids, movedTo };
  });
}

/** Even `replace` moves only the cluster's own files, so a name that another program has is an error. */
function requireFreeNames(cluster: Cluster, options: InitClusterOptions): void {
  const { layout, pids } = cluster;
  const ofNodes = pids.flatMap((pid) => nodeNames(layout, pid));
  requireNames(cluster, [...clusterNames(cluster), ...ofNodes]);
  for (const addition of [...forNetwork(options), ...(options.additions ?? [])])
    addition.requireNames(cluster);
}

function forNetwork({ network, features }: InitClusterOptions): readonly Addition[] {
  return network === undefined ? [] : features.flatMap((feature) => feature.forNetwork ?? []);
}

export interface ExtendOptions extends Pick<
  InitClusterOptions,
  'directory' | 'features' | 'network' | 'additions'
> {
  readonly nodeCount?: number | undefined;
  /** Says how to extend the cluster without `nodeCount` and `network`. */
  readonly remedy: Advice;
}

export interface ExtendReport extends InitReport {
  /** False if the cluster had all additions before. */
  readonly isAdded: boolean;
}

/**
 * Gives the cluster or the guest directory at `directory` the additions, and changes nothing else.
 * Returns undefined if the directory is neither. Throws `OMNIKV_CLUSTER_EXISTS` if the caller also
 * asks for another number of nodes or for a port, which only a new cluster could have.
 */
export async function extendCluster(options: ExtendOptions): Promise<ExtendReport | undefined> {
  const { features, additions = [] } = options;
  const place = placeAt(options.directory, features);
  const { layout, fileSystem } = place;
  if (!reading(layout.clusterFile, () => statusOf(fileSystem, layout.clusterFile)))
    return undefined;
  const { clusterId } = locateCluster({ directory: layout.directory, features });
  const pids = layout.pids();
  if (options.network !== undefined || (options.nodeCount ?? pids.length) !== pids.length) {
    const message = `${layout.directory} is already a cluster, whose nodes --nodes and --listen cannot change`;
    throw new OmnikvError('OMNIKV_CLUSTER_EXISTS', message, { suggestions: [options.remedy] });
  }
  const cluster = { ...place, clusterId, pids, environment: socketSurroundings() };
  for (const addition of additions) addition.requireNames(cluster);
  const isAdded =
    additions.length > 0 && (await withCliLock(cluster, {}, () => writeAll(cluster, additions)));
  return { directory: layout.directory, clusterId, pids, movedTo: undefined, isAdded };
}

/**
 * Creates the default cluster for `start` if the directory is empty, apart from dotfiles such as
 * `.git`. Returns undefined if it holds unrelated files.
 *
 * Throws `OMNIKV_CLUSTER_EXISTS` if the directory holds files of an earlier cluster: a cluster that
 * has lost data must never be silently replaced by an empty one.
 */
export async function initIfEmpty(
  directory: string,
  features: readonly ClusterFeature[],
): Promise<InitReport | undefined> {
  if (listIfThere(nodeFileSystem, directory).some((name) => !name.startsWith('.'))) {
    requireNoCluster(placeAt(directory, features), omnikv`init --force`);
    return undefined;
  }
  return await initCluster({ directory, features, nodeCount: DEFAULT_INIT_NODES, mode: 'new' });
}

async function build(cluster: Cluster, options: InitClusterOptions): Promise<void> {
  const { storage, fill, network: first, placements, additions = [] } = options;
  const { layout, fileSystem, clusterId, pids } = cluster;
  const { createNodeDirectory, listDataDirectory } = await import('../log/storage/index.ts');
  const directories = [layout.configDirectory, layout.dataDirectory, layout.logDirectory];
  for (const directory of directories) ensureDirectory(fileSystem, directory);
  writeIgnoreFiles(cluster);
  await prepareSocketDirectory(cluster, { isAnyNodeRunning: false });
  // Do not inherit the link faults of an earlier cluster.
  removeIfThere(fileSystem, layout.linksFile);
  removeIfThere(fileSystem, layout.destroyedFile);
  for (const pid of pids) forgetNode(cluster, pid);
  for (const pid of pids) {
    const path = layout.nodeDataDirectory(pid);
    const identity = { clusterId, pid };
    takeDisk(cluster, pid);
    writing(path, () => createNodeDirectory({ fileSystem, random: nodeRandom, path, identity }));
    const network = first && withPortOffset(first, pid - 1);
    const placement = placements?.[pid - 1];
    const text = renderNodeFile({ ...cluster, pid, storage, network, placement });
    writeFileAtomically(fileSystem, layout.nodeConfigFile(pid), text);
  }
  await fill?.(cluster).catch((error: unknown) => {
    for (const pid of pids) {
      // A link or a mount point stays for the next attempt.
      const path = layout.nodeDataDirectory(pid);
      const { files, directories } = listDataDirectory(fileSystem, path);
      for (const file of [...files, layout.nodeConfigFile(pid)]) removeIfThere(fileSystem, file);
      for (const folder of directories) if (!isLink(folder)) removeIfEmpty(folder);
    }
    throw error;
  });
  await writeAll(cluster, [...additions, ...forNetwork(options)]);
  fileSystem.syncDirectory(layout.dataDirectory);
  const marker = renderClusterFile({ fileSystem, clusterId });
  writeFileAtomically(fileSystem, layout.clusterFile, marker);
  renewIdentity(cluster, { directories: [] });
  fileSystem.syncDirectory(layout.directory);
}

/** Resolves to whether any addition is new. */
async function writeAll(cluster: Cluster, additions: readonly Addition[]): Promise<boolean> {
  let isAdded = false;
  for (const addition of additions) if (await addition.write(cluster)) isAdded = true;
  return isAdded;
}

/** Adds the location of the old data to an error, so that the user can still find it. */
function withOldData(error: unknown, movedTo: string): unknown {
  if (!(error instanceof OmnikvError)) return error;
  const { code, message } = error;
  const suggestions = adviceOf(error);
  const cause = error;
  return new OmnikvError(code, `${message}; the old data is in ${movedTo}`, { suggestions, cause });
}

function requireNoCluster(place: Place, forced: Advice = again({ force: true })): void {
  const { layout, fileSystem } = place;
  const found = findRemains(place);
  if (found.includes('config/cluster.toml')) {
    const message = `${layout.directory} is already a cluster (format ${CLUSTER_FORMAT}, nodes ${layout.pids().join(', ')})`;
    throw new OmnikvError('OMNIKV_CLUSTER_EXISTS', message, {
      suggestions: [
        startNodes(),
        advice`to move its data aside and create a new cluster: ${forced}`,
      ],
    });
  }
  if (found.length === 0) return;
  if (fileSystem.status(layout.destroyedFile))
    throw interruptedDestroy(layout, 'OMNIKV_CLUSTER_EXISTS');
  throw new OmnikvError(
    'OMNIKV_CLUSTER_EXISTS',
    `${layout.directory} holds ${found.join(', ')}, left by an earlier cluster or an interrupted init`,
    {
      suggestions: [
        advice`to move them aside and create a new cluster: ${forced}`,
        'name another directory with --dir',
      ],
    },
  );
}

function statusOf(fileSystem: Cluster['fileSystem'], path: string): boolean {
  try {
    return fileSystem.status(path) !== undefined;
  } catch (error) {
    if (hasCode(error, 'ENOTDIR')) return false;
    throw error;
  }
}

/** Returns the paths of an earlier cluster that init would overwrite, relative to the cluster directory. */
export function findRemains(place: Place): readonly string[] {
  const names = listRemains(place).map(({ name }) => name);
  return [
    ...['data/node', 'config/', 'tls/ca', 'tls/phase'].flatMap((start) =>
      names.filter((name) => name.startsWith(start)),
    ),
    // The next start would complete that rescue, and replace whatever has been created here.
    ...(names.includes('data/rescue/committed.json') ? ['data/rescue'] : []),
  ];
}

function listRemains(place: Place): readonly Entry[] {
  // An empty disk for a node is no remainder of a cluster.
  const isUsed = ({ name, pid }: Entry) => name !== `data/node${pid}` || !isVacant(place, pid!);
  return [...listReplaced(place).filter(isUsed), ...listOwn(place, 'rescue')];
}

/** Throws `OMNIKV_IO` unless a new node with an unknown id could take the place of the directory's nodes. */
export function requireReplaceable(cluster: Cluster): void {
  requireSeparate(cluster, 'config', 'tls');
  planDisks(cluster, [UNKNOWN_PID]);
  requireMovable(cluster, listRemains(cluster));
}

/**
 * Moves a stopped cluster aside, together with the entries in `also`. Returns where to, or undefined if
 * there was nothing to move.
 */
export async function replaceExisting(
  cluster: Cluster,
  also: readonly Entry[] = [],
): Promise<string | undefined> {
  requireLinkTarget(cluster.layout.dataDirectory);
  requireSeparate(cluster, 'config', 'tls');
  await requireNoneRunning(cluster);
  for (const { companion } of cluster.features) await companion?.stop(cluster, 'replace');
  if (findRemains(cluster).length + also.length === 0) return undefined;
  return moveAside(cluster, [...listRemains(cluster), ...also]).target;
}

/** Checks every node that has a file in `data/`, `config/` or `run/`, since any may be missing. */
export async function requireNoneRunning(cluster: Cluster): Promise<void> {
  const { dataDirectory, configDirectory, runDirectory } = cluster.layout;
  const names = [dataDirectory, configDirectory, runDirectory].flatMap((directory) => {
    return listIfThere(cluster.fileSystem, directory);
  });
  const pids = names.map((name) => Number(/^node(\d+)(?:\.|$)/.exec(name)?.[1] ?? 0));
  for (const pid of new Set(pids.filter((candidate) => candidate > 0))) {
    const node = await inspectNode(cluster, pid);
    if (node.kind === 'down') continue;
    const what = isLive(node)
      ? `is running (process ${node.osPid})`
      : `may be running: ${node.problem}`;
    throw new OmnikvError(
      'OMNIKV_CLUSTER_RUNNING',
      `node ${pid} of this directory ${what}; its data cannot be moved`,
    );
  }
}
