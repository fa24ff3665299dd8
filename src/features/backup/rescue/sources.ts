/** Opens and checks everything that a rescue could restore, chooses the newest, and loads its state (M30). */

import { hostname } from 'node:os';
import { join } from 'node:path';

import { errorIdOf, OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import { BACKUPS_FILE, readBackupsFile } from '../cluster/backups-file.ts';
import { nodeFileSystem as fileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import { snapshotFile } from '../../../core/log/storage/index.ts';
import { explainCold } from '../archive/explain-cold.ts';
import { lossAtEnd } from '../archive/model/contents.ts';
import { numberOf } from '../archive/model/names.ts';
import type { Place } from '../archive/model/plan-restore.ts';
import { findNewestSource, type SourceEnd } from '../archive/newest-source.ts';
import { archiveSource, isArchive } from '../archive/open-archive.ts';
import type { Catalog } from '../archive/read/catalog.ts';
import { runTask } from '../archive/real-store.ts';
import { neededForLatest } from '../archive/write/upkeep.ts';
import { nextTurn } from '../snapshots/ended.ts';
import {
  newestOf,
  readLogEnd,
  readNode,
  readNodes,
  sourceOfNode,
  type StoppedNode,
} from '../snapshots/node-source.ts';
import { readSnapshot } from '../snapshots/read-snapshot.ts';
import { backupSource, type StateSource } from '../snapshots/state-source.ts';
import { isArchiveLocation, isBucketUrl, type EncryptionKey } from '../object-store/index.ts';
import {
  ArchiveWatch,
  isReachable,
  UNLOCATED,
  type ArchiveSelection,
  type UnreadableSource,
} from './archive-watch.ts';
import type { ArchiverReports } from './archiver-reports.ts';
import type { RescueOptions, Sources } from './options.ts';
import type { ArchiveFacts } from './plan.ts';
import { besideBackup, notRescued } from './refusals.ts';
import { hasBucketVariables } from './secrets.ts';

export interface Choice {
  /** The nodes in their given order, and then the archive. Empty for a backup file. */
  readonly ends: readonly SourceEnd[];
  /** The path of the node's data or of the backup file, or the location of the archive. */
  readonly path: string;
  /** Takes as much memory as a node, so the nodes of this host must have stopped. */
  load(): Promise<{ readonly source: StateSource; readonly warnings: readonly string[] }>;
}

export interface SourcesOptions
  extends Pick<RescueOptions, 'archive' | 'configured' | 'from' | 'operator'>, ArchiveSelection {
  readonly reports: ArchiverReports;
  /** False if the survivors have every write. They then watch only the archives that are at hand. */
  readonly areNeeded: boolean;
}

interface Opened {
  readonly archives: ArchiveWatch;
  /** The data of other nodes. */
  readonly copies: readonly StoppedNode[];
  readonly backup: string | undefined;
}

export class RescueSources {
  readonly #options: SourcesOptions & Opened;
  /** By the path of a node's data. */
  readonly #damaged = new Map<string, UnreadableSource>();
  /** The paths of the snapshots and archived objects that have been read in full. */
  readonly #verified = new Set<string>();
  #lacksArchive = false;

  private constructor(options: SourcesOptions & Opened) {
    this.#options = options;
  }

  /** Throws only for a source that the operator has named. */
  static async open(options: SourcesOptions): Promise<RescueSources> {
    const { archive, configured, from, reports } = options;
    const copies = await readNodes(from.filter((path) => !isArchive(path)));
    const { clusterId = copies[0]?.clusterId } = options;
    for (const { path, clusterId: own } of copies) {
      if (own !== clusterId) throw notRescued(`${path} belongs to another cluster`);
      reports.noteFile(readBackupsFile(fileSystem, join(path, BACKUPS_FILE)).archives);
    }
    // Without the cluster's id, the configured location could yield the archive of another cluster.
    if (configured && clusterId) reports.noteConfigured({ ...configured, host: hostname() });
    const named = [...(archive === undefined ? [] : [archive]), ...from.filter(isArchive)];
    const key = (await askForAccess(named, options)) ?? options.key;
    const backup =
      archive === undefined || (await isArchiveLocation(archive)) ? undefined : archive;
    const archives = new ArchiveWatch({ ...options, key, clusterId });
    for (const location of named) if (location !== backup) await archives.open(location);
    return new RescueSources({ ...options, key, clusterId, archives, copies, backup });
  }

  get unreadable(): readonly UnreadableSource[] {
    const unlocated = this.#lacksArchive ? [UNLOCATED] : [];
    return [...this.#damaged.values(), ...this.#options.archives.unreadable, ...unlocated];
  }

  async poll(): Promise<readonly ArchiveFacts[]> {
    const { archives, reports, areNeeded, key } = this.#options;
    const known = reports.known.filter(
      ({ location }) => areNeeded || !location || !isLocked(location, key),
    );
    return await archives.poll(known);
  }

  /**
   * Changes nothing, and adds to `unreadable` what it finds damaged. `own` has the data directories of
   * this host's nodes. Resolves to undefined if nothing can be read.
   */
  async choose(own: readonly string[]): Promise<Choice | undefined> {
    const { archives, copies, backup } = this.#options;
    const all = [...(await Promise.all(own.map(readNode))), ...copies];
    for (;;) {
      const nodes = all.filter(({ path }) => !this.#damaged.has(path));
      const archive = archives.newest;
      if (nodes.length === 0 && archive === undefined)
        return backup === undefined ? undefined : this.#chooseBackup(backup);
      const choice = await this.#compare(nodes, archive);
      if (choice === undefined) continue;
      if (backup !== undefined) throw besideBackup(backup, choice.path);
      return choice;
    }
  }

  describe({ ends, path }: Choice, skipped = this.unreadable): Sources {
    const { newest, copied } = this.#options.archives;
    return { ends, path, hasArchive: newest !== undefined, copied, skipped };
  }

  /** Resolves to undefined if it has found new damage, after which another source may be the newest. */
  async #compare(
    nodes: readonly StoppedNode[],
    archive: Catalog | undefined,
  ): Promise<Choice | undefined> {
    // The nodes are read first, so that their errors are not blamed on the archive.
    const logs = await Promise.all(nodes.map(readLogEnd));
    if (archive === undefined) {
      const ends = nodes.map(({ path, state }, at) => {
        return { path, endIdx: state.acceptedIdx, timeMs: logs[at]!.timeMs, isCompared: true };
      });
      return await this.#chooseNode(newestOf(nodes), ends);
    }
    const { history, toIdx: idx } = archive.contents.ranges.at(-1)!;
    const end = { history, idx };
    const logOf = (node: StoppedNode) => Promise.resolve(logs[nodes.indexOf(node)]!);
    const newest = await this.#reading(archive, () =>
      findNewestSource(archive, nodes, { end, logOf }),
    );
    if (newest === undefined) return undefined;
    const { ends, survivor } = newest;
    if (survivor !== undefined) return await this.#chooseNode(survivor, ends);
    if ((await this.#reading(archive, () => this.#verify(archive))) !== true) return undefined;
    return { ends, path: archive.store.location, load: () => loadArchive(archive, end) };
  }

  /** After a failure, either the catalog knows of one more damaged object, or the archive is given up. */
  async #reading<Result>(
    archive: Catalog,
    read: () => Promise<Result>,
  ): Promise<Result | undefined> {
    const damageCount = archive.contents.unusable.length;
    try {
      return await read().catch((error: unknown) =>
        explainCold(error, archive, [{ kind: 'latest' }]),
      );
    } catch (error) {
      // Two sources that contradict each other are both readable, and only the operator can choose.
      if (!(error instanceof OmnikvError) || error.code === 'OMNIKV_USAGE') throw error;
      if (archive.contents.unusable.length <= damageCount)
        this.#options.archives.giveUp(archive, error);
      return undefined;
    }
  }

  async #verify(archive: Catalog): Promise<boolean> {
    for (const object of neededForLatest(archive.contents)) {
      const path = `${archive.store.location}/${object.name}`;
      if (this.#verified.has(path) || (await runTask(archive.verify(object)))) {
        this.#verified.add(path);
        continue;
      }
      // The archiver may have merged or pruned the object.
      await runTask(archive.refresh());
      return false;
    }
    return true;
  }

  async #chooseNode(node: StoppedNode, ends: Choice['ends']): Promise<Choice | undefined> {
    const { path, state } = node;
    const snapshot = snapshotFile(path, state.snapshotIdx);
    try {
      if (state.snapshotIdx > 0 && !this.#verified.has(snapshot)) await verifySnapshot(snapshot);
      this.#verified.add(snapshot);
    } catch (error) {
      if (errorIdOf(error) === undefined) throw error;
      this.#damaged.set(path, { name: path, problem: reasonOf(error), advice: [] });
      return undefined;
    }
    const load: Choice['load'] = async () => {
      const { archives, reports } = this.#options;
      const source = await sourceOfNode(node, [node]);
      // A stopped node may know of its archive only through its state.
      const isKnown = archives.newest !== undefined || reports.known.length > 0;
      this.#lacksArchive = source.archive !== undefined && !isKnown;
      return { source, warnings: [] };
    };
    return { ends, path, load };
  }

  #chooseBackup(path: string): Choice {
    const { key, clusterId } = this.#options;
    const load: Choice['load'] = async () => {
      const source = await backupSource(path, key);
      const [head] = source.parts();
      const ownerId = head?.kind === 'head' ? head.clusterId : undefined;
      // The last backup may be from before an earlier rescue.
      const warning = `${path} is a backup of cluster ${ownerId}, and not of ${clusterId}, whose nodes will not retire`;
      return { source, warnings: (clusterId ?? ownerId) === ownerId ? [] : [warning] };
    };
    return { ends: [], path, load };
  }
}

async function verifySnapshot(path: string): Promise<void> {
  const chunks = readSnapshot(fileSystem, path);
  while (chunks.next().done !== true) await nextTurn();
}

async function loadArchive(archive: Catalog, { history, idx }: Place): ReturnType<Choice['load']> {
  const source = await archiveSource(
    archive,
    lossAtEnd(archive.contents) === undefined
      ? { kind: 'latest' }
      : { kind: 'before', idx, history: numberOf(history) },
  );
  return { source, warnings: source.warnings };
}

function isLocked(
  { path, isEncrypted }: { readonly path: string; readonly isEncrypted?: boolean },
  key: EncryptionKey | undefined,
): boolean {
  return (
    (isEncrypted === true && key === undefined) || (isBucketUrl(path) && !hasBucketVariables())
  );
}

/** A copy of an encrypted archive needs its key too. */
async function askForAccess(
  named: readonly string[],
  { reports, key, areNeeded, operator }: SourcesOptions,
): Promise<EncryptionKey | undefined> {
  if (!areNeeded) return undefined;
  const known: string[] = [];
  for (const { location } of reports.known) {
    if (location === undefined || !isLocked(location, key)) continue;
    known.push(...((await isReachable(location)) ? [location.path] : named));
  }
  const locked = new Set([...known, ...named.filter((path) => isLocked({ path }, key))]);
  return locked.size > 0 ? await operator.askForAccess([...locked]) : undefined;
}
