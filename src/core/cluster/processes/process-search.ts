/**
 * Finds the process of a node by what it holds and where it was started, without any file in `run/`.
 *
 * Files can be removed, damaged or copied while a node runs. The guard of its data cannot (D29):
 * the process that holds it is the node, and no other is ever taken for it (S5).
 */

import { join } from 'node:path';

import type { HeldDirectories } from '../../platform/ports/held-directories.js';
import { machine } from '../../platform/machine.js';
import type { NodeCommand, ProcessIdentity } from '../../platform/ports/processes.js';
import type { Cluster } from '../directory/find-cluster.js';

type PlacedCluster = Pick<Cluster, 'layout' | 'fileSystem'>;

export type SearchResult =
  | { readonly kind: 'found'; readonly identity: ProcessIdentity }
  /** Another process is in the way. It is never signalled. */
  | { readonly kind: 'other'; readonly osPid: number | undefined; readonly problem: string };

/** Undefined: nobody holds the node's data, and no process of this node holds other data. */
export async function searchProcess(
  cluster: Cluster,
  pid: number,
): Promise<SearchResult | undefined> {
  const path = cluster.layout.nodeDataDirectory(pid);
  const held = await readHeld(cluster);
  if (held.isEmpty) return undefined;
  for (const node of await machine.processes.nodes()) {
    const result = node.pid === pid ? classify(cluster, node, held) : undefined;
    if (result !== undefined) return result;
  }
  const data = identityOf(cluster, path);
  if (data === undefined || !held.isHeld(data)) return undefined;
  // Looked at again: a node may have ended between the two lists.
  if (!(await readHeld(cluster)).isHeld(data)) return undefined;
  const problem = `${path} is open in a process that is not a node of this cluster, or not yours`;
  return { kind: 'other', osPid: undefined, problem };
}

/** What a node's process is to this node, by the data that it holds; undefined: nothing. */
export async function checkHolder(
  cluster: Cluster,
  pid: number,
  osPid: number,
): Promise<SearchResult | undefined> {
  const node = await machine.processes.nodeOf(osPid);
  return node?.pid === pid ? classify(cluster, node, await readHeld(cluster)) : undefined;
}

function classify(
  cluster: Cluster,
  node: NodeCommand,
  directories: HeldDirectories,
): SearchResult | undefined {
  const { identity, pid } = node;
  const { osPid } = identity;
  const held = directories.heldBy(osPid);
  if (held.length === 0) return undefined;
  const place = placeOf(cluster, node);
  if (place === 'elsewhere') return undefined;
  const path = cluster.layout.nodeDataDirectory(pid);
  const data = identityOf(cluster, path);
  // If the data is gone, the process that was started on it is still this node.
  if (data === undefined ? place === 'here' : held.includes(data)) {
    return { kind: 'found', identity };
  }
  if (place === 'unclear') return undefined;
  return {
    kind: 'other',
    osPid,
    problem: `process ${osPid} serves another directory than ${path}`,
  };
}

async function readHeld({ layout }: PlacedCluster): Promise<HeldDirectories> {
  return await machine.readHeldDirectories(layout.dataDirectory);
}

/** Whether a node's process was started for this cluster directory, under whatever path. */
export async function isStartedIn(cluster: PlacedCluster, osPid: number): Promise<boolean> {
  const node = await machine.processes.nodeOf(osPid);
  return node !== undefined && placeOf(cluster, node) === 'here';
}

/** Every process that was started for this cluster directory, also one that holds no data yet. */
export async function processesStartedIn(
  cluster: PlacedCluster,
): Promise<readonly ProcessIdentity[]> {
  const nodes = await machine.processes.nodes();
  return nodes.filter((node) => placeOf(cluster, node) === 'here').map(({ identity }) => identity);
}

/** All nodes on this machine that we may look into, by the directory that each was started for. */
export async function findNodesByDirectory(): Promise<ReadonlyMap<string, readonly NodeCommand[]>> {
  const found = new Map<string, readonly NodeCommand[]>();
  for (const node of await machine.processes.nodes()) {
    const { identity, directory, place } = node;
    const { osPid } = identity;
    if (directory === undefined) continue;
    // Other programs have such flags, too, and neither work in a cluster nor hold its data.
    const isOurs = place.isCluster || (await holdsData(osPid, directory));
    if (!isOurs) continue;
    found.set(directory, [...(found.get(directory) ?? []), node]);
  }
  return found;
}

async function holdsData(osPid: number, directory: string): Promise<boolean> {
  const held = await machine.readHeldDirectories(join(directory, 'data'));
  return held.heldBy(osPid).length > 0;
}

/**
 * A node that a command started works in its cluster, and a working directory stays the same when
 * it is moved; its `--dir` may name a copy by then. One that was started by hand may work anywhere,
 * in another cluster, too. `unclear`: the two disagree.
 */
function placeOf(
  cluster: PlacedCluster,
  { directory, place }: NodeCommand,
): 'here' | 'unclear' | 'elsewhere' {
  const own = identityOf(cluster, cluster.layout.directory);
  if (own === undefined) return 'elsewhere';
  const started = directory === undefined ? undefined : identityOf(cluster, directory);
  if (place.identity === own) {
    return started === own || started === undefined ? 'here' : 'unclear';
  }
  if (started !== own) return 'elsewhere';
  return place.isCluster ? 'unclear' : 'here';
}

function identityOf({ fileSystem }: PlacedCluster, path: string): string | undefined {
  try {
    return fileSystem.status(path)?.identity;
  } catch {
    // The process belongs to another user, or has just ended.
    return undefined;
  }
}
