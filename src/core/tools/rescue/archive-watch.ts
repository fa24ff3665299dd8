/** Opens the archives that a rescue must compare, and watches whether they still grow. */

import { hostname } from 'node:os';

import type { Advice } from '../../base/advice/index.js';
import { adviceOf, errorIdOf, OmnikvError, reasonOf } from '../../base/errors.js';
import { readBackupsFile } from '../../io/config/backups-file.js';
import { epochMs, nowMs } from '../../io/platform/node/real-time.js';
import type { ArchiveLocation } from '../../logic/wire/node-status.js';
import type { ClusterStatus } from '../../management/admin/index.js';
import type { Cluster } from '../../management/cluster/index.js';
import { pointersIn } from '../archive/model/names.js';
import { latestPlace } from '../archive/model/plan-restore.js';
import { isArchive, openCatalog } from '../archive/open-archive.js';
import type { Catalog } from '../archive/read/catalog.js';
import { runTask } from '../archive/real-store.js';
import { isBucketUrl, openStore, type EncryptionKey } from '../object-store/index.js';
import { listAll } from '../object-store/store.js';
import type { ArchiveFacts } from './plan.js';

export interface KnownArchives {
  readonly locations: readonly ArchiveLocation[];
  /** Whether the cluster has an archive whose location no archiver has reported. */
  readonly hasUnlocated: boolean;
}

/** A source that may have later writes than the one that is used. */
export interface UnreadableSource {
  readonly name: string;
  readonly problem: string;
  readonly advice: readonly Advice[];
  /** Set for a directory without encryption. */
  readonly needsNoSecret?: boolean;
  /** Set for a directory on another host. */
  readonly remote?: ArchiveLocation | undefined;
}

export const UNLOCATED: UnreadableSource = {
  name: "the cluster's archive",
  problem: 'no archiver has reported its location',
  advice: [],
};

/** A stopped node reports nothing, but its file has what the archivers last told it. */
export function knownArchives(cluster: Cluster, { nodes }: ClusterStatus): KnownArchives {
  const { fileSystem, layout } = cluster;
  const stopped = cluster.pids.filter((own) => !nodes.find(({ pid }) => pid === own)?.status);
  const stored = stopped
    .flatMap((pid) => readBackupsFile(fileSystem, layout.backupTimesFile(pid)).archives)
    .filter(({ location, archive }) => (location ?? archive) !== undefined);
  const reported = nodes
    .flatMap(({ status }) => status?.archive ?? [])
    .flatMap((archive): readonly { readonly location?: ArchiveLocation | undefined }[] => {
      if (archive.archives?.length) return archive.archives;
      return archive.isInherited ? [] : [archive];
    });
  const all = [...stored, ...reported];
  const located = all.flatMap(({ location }) => location ?? []);
  const byPlace = new Map(located.map((each) => [placeOf(each), each]));
  return { locations: [...byPlace.values()], hasUnlocated: all.length > 0 && located.length === 0 };
}

function placeOf({ path, host }: ArchiveLocation): string {
  return isBucketUrl(path) ? path : `${host}:${path}`;
}

/** A directory of the same name on this host may be an old copy of another host's archive. */
export function isReachable({ path, host }: ArchiveLocation): boolean {
  return isBucketUrl(path) || (host === hostname() && isArchive(path));
}

interface Watched {
  readonly catalog: Catalog;
  readonly firstIdx: number;
  readonly openedAtMs: number;
  /** An idle cluster adds no entries, but only a live leader lets its archive's end pass this Unix time. */
  readonly aliveAfterMs: number;
}

export interface ArchiveSelection {
  readonly key: EncryptionKey | undefined;
  /** Undefined if the directory has no node, and the operator has not selected a cluster. */
  readonly clusterId: string | undefined;
  /** The successors that the operator has given up. */
  readonly ignored: readonly string[];
}

export class ArchiveWatch {
  readonly unreadable: UnreadableSource[] = [];
  /** The archive of which the named one is taken to be a copy. */
  copied: string | undefined;
  readonly #selection: ArchiveSelection;
  readonly #watched: Watched[] = [];

  constructor(selection: ArchiveSelection) {
    this.#selection = selection;
  }

  /** Throws only if the archive that the operator has named cannot be read. */
  async open({ locations, hasUnlocated }: KnownArchives, named: string | undefined): Promise<void> {
    if (named !== undefined) await this.#add(named);
    if (hasUnlocated) this.unreadable.push(UNLOCATED);
    let isNamedKnown = false;
    for (const location of locations) {
      const failure = await this.#tryToAdd(location);
      if (failure !== undefined) this.unreadable.push(failure);
      else isNamedKnown ||= location.path === this.#watched[0]?.catalog.store.location;
    }
    if (named !== undefined && !isNamedKnown && this.unreadable.length === 1)
      this.copied = this.unreadable.pop()!.name;
  }

  /** The archive with the latest writes. Every archived entry is decided, so the longest has all. */
  get newest(): Catalog | undefined {
    return this.#watched.map(({ catalog }) => catalog).toSorted((a, b) => endOf(b) - endOf(a))[0];
  }

  async poll(): Promise<readonly ArchiveFacts[]> {
    for (const { catalog } of this.#watched) await runTask(catalog.refresh());
    return this.#watched.map(({ catalog, firstIdx, openedAtMs, aliveAfterMs }) => {
      const successors = pointersIn(catalog.otherNames).map(({ clusterId }) => clusterId);
      // The time of the last entry comes from another host's clock, which may be ahead of this one.
      const ageMs = epochMs() - endTimeOf(catalog);
      return {
        location: catalog.store.location,
        hasGrown: endOf(catalog) > firstIdx || endTimeOf(catalog) > aliveAfterMs,
        quietMs: Math.max(ageMs, nowMs() - openedAtMs),
        successorId: successors.find((id) => !this.#selection.ignored.includes(id)),
      };
    });
  }

  async #tryToAdd(location: ArchiveLocation): Promise<UnreadableSource | undefined> {
    const name = `the archive ${location.path}`;
    const isDirectory = !isBucketUrl(location.path);
    const needsNoSecret = isDirectory && !location.isEncrypted;
    if (isDirectory && location.host !== hostname()) {
      const problem = `it is on the host ${location.host}`;
      return { name, problem, advice: [], needsNoSecret, remote: location };
    }
    try {
      await this.#add(location.path);
      return undefined;
    } catch (error) {
      if (!(error instanceof OmnikvError)) throw error;
      const advice = errorIdOf(error) === 'OMNIKV_KEY_FILE' ? [] : adviceOf(error);
      return { name, problem: reasonOf(error), advice, needsNoSecret };
    }
  }

  async #add(location: string): Promise<void> {
    const { key, clusterId } = this.#selection;
    const latest = clusterId === undefined ? await openLatest(location, key) : undefined;
    const catalog = latest ?? (await openCatalog(location, key, clusterId));
    const { idx } = latestPlace(catalog.contents);
    if (this.#watched.some((each) => each.catalog.store.location === catalog.store.location))
      return;
    const aliveAfterMs = Math.max(epochMs(), endTimeOf(catalog));
    this.#watched.push({ catalog, firstIdx: idx, openedAtMs: nowMs(), aliveAfterMs });
  }
}

/**
 * Opens the one continuation of the location that no other has superseded (Y37). Returns undefined
 * if there is none or if that is in doubt, in which case `openCatalog` asks for `--cluster`.
 */
async function openLatest(
  location: string,
  key: EncryptionKey | undefined,
): Promise<Catalog | undefined> {
  try {
    const pointers = pointersIn(await listAll(await openStore(location)));
    const catalogs = await Promise.all(
      pointers.map(({ clusterId }) => openCatalog(location, key, clusterId)),
    );
    const latest = catalogs.filter(({ otherNames }) => pointersIn(otherNames).length === 0);
    return latest.length === 1 ? latest[0] : undefined;
  } catch (error) {
    if (!(error instanceof OmnikvError)) throw error;
    return undefined;
  }
}

function endOf({ contents }: Catalog): number {
  return contents.ranges.at(-1)?.toIdx ?? -1;
}

function endTimeOf({ contents }: Catalog): number {
  return contents.ranges.at(-1)?.toMs ?? 0;
}
