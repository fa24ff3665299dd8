/**
 * The lock on `data/rescue/`. While a process holds it, a node of this directory that has no quorum
 * stops, no node starts, and no second rescue begins. The kernel frees the lock if its holder dies.
 */

import {
  accessSync,
  constants,
  existsSync,
  lstatSync,
  readlinkSync,
  realpathSync,
  rmSync,
} from 'node:fs';
import { dirname, isAbsolute, join } from 'node:path';

import { errorIdOf, OmnikvError } from '../../../core/base/errors.ts';
import type { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import type { HttpAddress } from '../../../core/config/http-address.ts';
import { encodeRunDirectoryFile, parseSupervisorFile } from '../../../core/config/run-file.ts';
import { isDirectoryHeld } from './held-directory.ts';
import { machine } from '../../../core/base/platform/machine.ts';
import { nodeFileSystem as fileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import { requireOwner } from '../../../core/base/platform/node/ownership.ts';
import { sleep } from '../../../core/base/platform/node/real-time.ts';
import type { HeldGuard, Logger } from '../../../core/base/platform/ports/index.ts';
import { socketSurroundings } from '../../../core/base/platform/surroundings.ts';
import { serveHealth, type HealthServer } from '../../hosts/port/health-server.ts';
import { withCliLock } from '../../../core/cluster/directory/cli-lock.ts';
import {
  ensureDirectory,
  isLink,
  listIfThere,
  readIfThere,
  removeIfThere,
  writeFileAtomically,
  writing,
} from '../../../core/cluster/directory/cluster-files.ts';
import {
  identifyCluster,
  requireSeparate,
} from '../../../core/cluster/directory/cluster-identity.ts';
import { findCluster } from '../../../core/cluster/directory/find-cluster.ts';
import type {
  Cluster,
  ClusterFeature,
  Place,
} from '../../../core/cluster/directory/cluster-handle.ts';
import { writeIgnoreFiles } from '../../../core/cluster/directory/ignore-files.ts';
import { freeName } from '../../../core/cluster/directory/move-aside.ts';
import { planDisks, reserveDisks } from '../../../core/cluster/directory/node-disks.ts';
import { requireKeyNames } from '../../hosts/cluster/host-files.ts';
import {
  findTakenPath,
  isRescueDirectoryEmpty,
  nodeDataNames,
  replacedFiles,
  stagedPaths,
} from './rescue-files.ts';
import { requireNoneRunning } from '../../../core/cluster/init-cluster.ts';
import { forgetNode } from '../../../core/cluster/processes/node-process.ts';
import { metricsWithoutNode } from '../../hosts/cluster/waiting-node.ts';
import { commitSwap, completeSwap, isSwapCommitted, stagedLayout } from './rescue-swap.ts';

/** The id of the first node of a rescued cluster. */
const RESCUED_PID = 1;

const POLL_MS = 100;

export class RescueHold {
  /** The directory in which the holder creates the new cluster. */
  readonly staged: ClusterLayout;
  readonly #place: Cluster;
  readonly #guard: HeldGuard;
  #hasReserved = false;

  private constructor(place: Cluster, guard: HeldGuard) {
    this.#place = place;
    this.#guard = guard;
    this.staged = stagedLayout(place);
  }

  /** Throws `OMNIKV_CLUSTER_BUSY` if another process holds the directory. */
  static async take(place: Place): Promise<RescueHold> {
    const path = place.layout.rescueDirectory;
    if (existsSync(place.layout.configDirectory)) requireOwner(place.layout, place.layout.pids());
    ensureDirectory(fileSystem, path);
    const identity = fileSystem.status(path)?.identity ?? '';
    const guard = await machine.guard.acquire(identity, path).catch((error: unknown) => {
      if (errorIdOf(error) !== 'OMNIKV_DATA_IN_USE' && existsSync(path)) throw error;
    });
    // The previous holder may have removed the directory before it freed the lock.
    if (guard !== undefined && fileSystem.status(path)?.identity === identity) {
      const hold = new RescueHold(asCluster(place), guard);
      if (!isSwapCommitted(place)) hold.#empty();
      return hold;
    }
    await guard?.release();
    throw new OmnikvError(
      'OMNIKV_CLUSTER_BUSY',
      `a rescue of ${place.layout.directory} is in progress`,
    );
  }

  get features(): readonly ClusterFeature[] {
    return this.#place.features;
  }

  get isCommitted(): boolean {
    return isSwapCommitted(this.#place);
  }

  /** Gives each node that is to be staged a folder on the disk of its predecessor. */
  async reserveDisks(nodeCount: number): Promise<void> {
    const plan = planRescuedDisks(this.#place, nodeCount);
    this.#hasReserved = true;
    await reserveDisks({ ...this.#place, layout: this.staged }, plan, () => undefined);
  }

  /**
   * Replaces the directory's nodes by the staged ones, and returns where the old files are.
   * `beforeCommit` runs when no node can open the old data any more, and may throw to change nothing.
   */
  async swap(beforeCommit: (aside: string) => void): Promise<string | undefined> {
    const place = this.#place;
    return await withCliLock(place, { needsSpace: true }, async () => {
      await requireNoneRunning(place);
      const guards: HeldGuard[] = [];
      try {
        for (const path of dataPaths(place))
          guards.push(await machine.guard.acquire(fileSystem.status(path)!.identity));
        const aside = freeName(place);
        beforeCommit(aside);
        commitSwap(place, { aside, data: nodeDataNames(place), files: replacedFiles(place) });
        return this.complete();
      } finally {
        for (const guard of guards) await guard.release();
      }
    });
  }

  /** Completes a swap that has been committed. */
  complete(): string | undefined {
    const { layout } = this.#place;
    writeIgnoreFiles(this.#place);
    ensureDirectory(fileSystem, layout.logDirectory);
    removeIfThere(fileSystem, layout.linksFile);
    this.#renameSupervisedNode();
    return completeSwap(this.#place);
  }

  /** Discards whatever was staged, unless the swap has been committed and is incomplete. */
  async release(): Promise<void> {
    try {
      if (this.isCommitted) return;
      this.#empty();
      const path = this.#place.layout.rescueDirectory;
      if (isRescueDirectoryEmpty(this.#place)) rmSync(path, { recursive: true, force: true });
    } finally {
      await this.#guard.release();
    }
  }

  #empty(): void {
    const path = this.#place.layout.rescueDirectory;
    const staged = stagedPaths(this.#place);
    if (staged.length === 0) return;
    writing(path, () => {
      // A marker that a power cut brought back would name staged files that are gone.
      fileSystem.syncDirectory(path);
      const data = this.staged.dataDirectory;
      const nodes = staged.includes(this.staged.directory) ? listIfThere(fileSystem, data) : [];
      const links = nodes
        .map((name) => join(data, name))
        .filter((each) => isLink(each) && existsSync(each));
      // Copied links lead to nodes that the original may have put in place since (S17).
      const isOwn = this.#hasReserved || identifyCluster(this.#place).copy === undefined;
      const targets = isOwn ? links.map((link) => realpathSync(link)) : [];
      for (const each of [...targets, ...staged]) rmSync(each, { recursive: true, force: true });
    });
  }

  /** The new node has the supervisor of the old one, and nothing else of `run/`. */
  #renameSupervisedNode(): void {
    const { layout } = this.#place;
    const names = listIfThere(fileSystem, layout.runDirectory);
    const pids = new Set(names.flatMap((name) => /^node(\d+)\./.exec(name)?.slice(1) ?? []));
    const old = existsSync(layout.configDirectory) ? layout.pids() : [];
    const [supervision] = [...old, RESCUED_PID].flatMap((pid) => {
      return readIfThere(fileSystem, layout.supervisorFile(pid), parseSupervisorFile) ?? [];
    });
    for (const pid of pids) forgetNode(this.#place, Number(pid));
    if (supervision === undefined) return;
    const bytes = encodeRunDirectoryFile({ ...supervision, pid: RESCUED_PID });
    writeFileAtomically(fileSystem, layout.supervisorFile(RESCUED_PID), bytes);
  }
}

export interface SwapNeeds {
  /** The number of nodes that the new cluster has. */
  readonly nodeCount: number;
  /** Whether the new cluster has a certificate authority. */
  readonly hasAuthority?: boolean;
  /** The paths that the rescue reads. */
  readonly sources: readonly string[];
}

/**
 * Throws if the rescue would replace a file that is not its own, or if a step after the point of no
 * return could never succeed in this directory.
 */
export function requireSwappable(place: Place, needs: SwapNeeds): void {
  requireSeparate(place, 'config', 'tls');
  const taken = findTakenPath(place, needs.nodeCount, needs.sources);
  if (taken !== undefined) {
    const message = `nothing was changed: a rescue needs the name ${taken}, which holds other files`;
    throw new OmnikvError('OMNIKV_NOT_RESCUED', message, {
      suggestions: [
        'Give it another name and repeat the command, or name an empty directory with --dir.',
      ],
    });
  }
  requireMovable(place);
  planRescuedDisks(place, needs.nodeCount);
  const { configDirectory, authorityFile } = place.layout;
  if (needs.hasAuthority === true) requireKeyNames(place);
  const parents = [
    configDirectory,
    dirname(authorityFile),
    dirname(freeName(place)),
    place.layout.dataDirectory,
  ];
  // A directory that moves to another parent must be writable, because its entry `..` changes.
  const moved = dataPaths(place).filter((path) => lstatSync(path).isDirectory());
  for (const path of [...parents, ...moved].filter((each) => existsSync(each)))
    writing(path, () => accessSync(path, constants.W_OK));
}

function planRescuedDisks(place: Place, nodeCount: number) {
  const pids = Array.from({ length: nodeCount }, (_, at) => RESCUED_PID + at);
  return planDisks(place, pids, { isStaged: true });
}

/** The swap consists of renames, which neither move a mount point nor cross one. */
function requireMovable(place: Place): void {
  const { layout } = place;
  const isMounted = machine.newMountCheck();
  const refuse = (path: string | undefined, problem: string, remedy: string): void => {
    if (path === undefined) return;
    throw new OmnikvError('OMNIKV_NOT_RESCUED', `nothing was changed: ${path} ${problem}`, {
      suggestions: [`${remedy} Then repeat the command.`],
    });
  };
  // A relative link would dangle in its new place, and so look like a move that is still to be made.
  const isFixed = (path: string): boolean =>
    isLink(path) ? !isAbsolute(readlinkSync(path)) || !existsSync(path) : isMounted(path);
  refuse(
    dataPaths(place).find(isFixed),
    'is a mount point or a relative or broken link, which a rescue cannot move aside',
    'Stop the node, and put a link with an absolute path in that place; a disk must be mounted elsewhere for that. If the target of a link is lost for good, move the link out of data/.',
  );
  refuse(
    [layout.rescueDirectory].find((path) => existsSync(path) && (isLink(path) || isMounted(path))),
    'is a mount point or a link, but a rescue must prepare the new node there, on the disk of data/',
    'Give it another name.',
  );
  refuse(
    replacedFiles(place).find((path) => existsSync(path) && isMounted(realpathSync(path))),
    'is a mount point, which a rescue cannot replace',
    'Put a copy of the file in its place, or mount its whole folder.',
  );
}

function dataPaths(place: Place): readonly string[] {
  return nodeDataNames(place).map((name) => join(place.layout.dataDirectory, name));
}

/**
 * Completes a rescue that was interrupted after its point of no return. Resolves to whether there was
 * one. Throws `OMNIKV_CLUSTER_BUSY` if its command still runs.
 */
export async function completeRescue(place: Place): Promise<boolean> {
  if (!existsSync(place.layout.rescueMarkerFile)) return false;
  return await settle(place);
}

async function settle(place: Place): Promise<boolean> {
  const hold = await RescueHold.take(place);
  try {
    if (!hold.isCommitted) return false;
    hold.complete();
    return true;
  } finally {
    await hold.release();
  }
}

/**
 * Waits for a rescue of this directory to end, and completes or discards it if its command has died.
 * Meanwhile it answers health checks, so that a supervisor does not end the container with the
 * command in it. Resolves to whether there was a rescue.
 */
export async function awaitRescue(
  place: Place,
  { http, logger }: { readonly http: HttpAddress | undefined; readonly logger: Logger },
): Promise<boolean> {
  let health: HealthServer | undefined;
  let hasWaited = false;
  try {
    while (await hasRescue(place)) {
      try {
        if (await settle(place)) logger.warn('rescue-completed');
        return true;
      } catch (error) {
        if (errorIdOf(error) !== 'OMNIKV_CLUSTER_BUSY') throw error;
      }
      if (!hasWaited) {
        const reason = 'omnikv rescue is at work in this directory';
        logger.info('waiting', { reason });
        const source = { metrics: () => metricsWithoutNode(false), whyNotReady: () => reason };
        const address = http ?? (await configuredHttp(place));
        health = address && (await serveHealth(address, source, logger));
      }
      hasWaited = true;
      await sleep(POLL_MS);
    }
    return hasWaited;
  } finally {
    await health?.close();
  }
}

/** The user's own files in `data/rescue/` are no sign of a rescue. */
async function hasRescue(place: Place): Promise<boolean> {
  const { rescueDirectory, rescueMarkerFile } = place.layout;
  if (!existsSync(rescueDirectory)) return false;
  if (existsSync(rescueMarkerFile) || (await isDirectoryHeld(rescueDirectory))) return true;
  return isRescueDirectoryEmpty(place) || stagedPaths(place).length > 0;
}

async function configuredHttp({
  layout: { directory },
  features,
}: Place): Promise<HttpAddress | undefined> {
  const { loadNodeConfig } = await import('../../../core/config/node-config.ts');
  try {
    const { layout, pids } = findCluster({ directory, features });
    return loadNodeConfig({ fileSystem, layout, features, pid: pids[0]! }).http;
  } catch {
    // The files are being swapped, which takes only a moment.
    return undefined;
  }
}

/** The directory need not hold a cluster. */
function asCluster(place: Place): Cluster {
  return { ...place, clusterId: '', pids: [], environment: socketSurroundings() };
}
