/** Opens the archives that a rescue must compare, and watches whether they still grow. */

import { hostname } from 'node:os';

import type { Advice } from '../../../core/base/advice/index.ts';
import { adviceOf, errorIdOf, OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import { epochMs, nowMs } from '../../../core/base/platform/node/real-time.ts';
import type { ArchiveLocation } from '../../../core/store/wire/node-status.ts';
import { historiesOf, isAfter, lossAtEnd, objectsOf } from '../archive/model/contents.ts';
import { pointersIn } from '../archive/model/names.ts';
import { isArchive, openCatalog } from '../archive/open-archive.ts';
import type { Catalog } from '../archive/read/catalog.ts';
import { runTask } from '../archive/real-store.ts';
import { requireAnswer } from '../../../core/files/index.ts';
import { isBucketUrl, openStore, type EncryptionKey } from '../object-store/index.ts';
import { listAll } from '../object-store/store.ts';
import { ARCHIVER_NOTICE_MS, type KnownArchive } from './archiver-reports.ts';
import type { ArchiveFacts } from './plan.ts';

/** A source that may have later writes than the one that is used. */
export interface UnreadableSource {
  readonly name: string;
  readonly problem: string;
  readonly advice: readonly Advice[];
  /** Whether a key or a bucket's variables may make it readable. */
  readonly needsSecret?: boolean;
  /** Whether its earlier writes can be read, and are compared with the other sources. */
  readonly isPartial?: boolean;
  /** Set for a directory on another host. */
  readonly remote?: (ArchiveLocation & { readonly id: string }) | undefined;
}

const ANOTHER_COPY = 'If you have a complete copy of the archive, add --from and its directory.';

export const UNLOCATED: UnreadableSource = {
  name: "the cluster's archive",
  problem: 'no archiver has reported its location',
  advice: ['Add its location to the command.'],
};

/** A directory of the same name on this host may be an old copy of another host's archive. */
export async function isReachable({ path, host }: ArchiveLocation): Promise<boolean> {
  if (isBucketUrl(path)) return true;
  if (host !== hostname()) return false;
  return await requireAnswer(path).then(
    () => isArchive(path),
    () => false,
  );
}

interface Watched {
  readonly catalog: Catalog;
  readonly openedAtMs: number;
  /** An idle cluster adds no entries, but only a live leader lets its archive's end pass this Unix time. */
  readonly aliveAfterMs: number;
  endIdx: number;
  /** The cluster is known to have served at or after this time, because the archive has grown since. */
  servedAtMs: number;
  /** Set if no part of the archive can be used. */
  failure?: UnreadableSource;
}

export interface ArchiveSelection {
  readonly key: EncryptionKey | undefined;
  /** Undefined if the directory has no node, and the operator has not selected a cluster. */
  readonly clusterId: string | undefined;
  /** The successors that the operator has given up. */
  readonly ignored: readonly string[];
}

export class ArchiveWatch {
  readonly #selection: ArchiveSelection;
  readonly #nowMs: () => number;
  readonly #watched: Watched[] = [];
  /** What was found at the location of each known archive, by its id. */
  readonly #found = new Map<string, Watched | UnreadableSource>();
  #known: readonly KnownArchive[] = [];

  constructor(selection: ArchiveSelection, clock = nowMs) {
    this.#selection = selection;
    this.#nowMs = clock;
  }

  /** Opens an archive or a copy that the operator has named. Throws if it cannot even be listed. */
  async open(location: string): Promise<void> {
    await this.#add(location);
  }

  /** The reports must be older than this call, so that a current archive has all that they mention. */
  async poll(known = this.#known): Promise<readonly ArchiveFacts[]> {
    for (const each of this.#usable) await this.#refresh(each);
    for (const each of known)
      if (!this.#found.has(each.id)) this.#found.set(each.id, await this.#find(each));
    this.#known = known;
    return this.#watched.map(({ catalog, openedAtMs, aliveAfterMs, servedAtMs }) => {
      const successors = pointersIn(catalog.otherNames).map(({ clusterId }) => clusterId);
      // The time of the last entry comes from another host's clock, which may be ahead of this one.
      const ageMs = Math.max(epochMs() - endTimeOf(catalog), this.#nowMs() - openedAtMs);
      return {
        location: catalog.store.location,
        hasGrown: servedAtMs > openedAtMs || endTimeOf(catalog) > aliveAfterMs,
        quietMs: Math.min(ageMs, this.#nowMs() - servedAtMs),
        successorId: successors.find((id) => !this.#selection.ignored.includes(id)),
      };
    });
  }

  /** The archive with the latest writes. Every archived entry is decided, so the longest has all. */
  get newest(): Catalog | undefined {
    return longestOf(this.#usable);
  }

  get unreadable(): readonly UnreadableSource[] {
    const damaged = this.#watched.flatMap((each) => this.#damageOf(each) ?? []);
    return [...damaged, ...this.#known.flatMap((each) => this.#lackOf(each) ?? [])];
  }

  /** The known archives that cannot be read at their own location, and are read from a named copy. */
  get copied(): readonly string[] {
    return this.#known.flatMap((known) => {
      const found = this.#found.get(known.id)!;
      return 'catalog' in found || this.#lackOf(known) !== undefined ? [] : found.name;
    });
  }

  giveUp(catalog: Catalog, error: OmnikvError): void {
    const watched = this.#watched.find((each) => each.catalog === catalog)!;
    watched.failure = unreadableFor(catalog.store.location, error);
  }

  get #usable(): readonly Watched[] {
    return this.#watched.filter(({ failure }) => failure === undefined);
  }

  async #refresh(watched: Watched): Promise<void> {
    await runTask(watched.catalog.refresh());
    if (endOf(watched.catalog) <= watched.endIdx) return;
    watched.endIdx = endOf(watched.catalog);
    // An archiver stores its last entries only when it has noticed the loss.
    watched.servedAtMs = this.#nowMs() - ARCHIVER_NOTICE_MS;
  }

  /** Damage costs nothing if an intact copy has all that the damaged archive lists. */
  #damageOf({ catalog: { contents }, endIdx, failure }: Watched): UnreadableSource | undefined {
    const { location, ranges } = contents;
    const emptiness = endIdx < 0 ? 'it has no snapshot yet' : 'its snapshots have disappeared';
    const loss = lossAtEnd(contents) ?? (ranges.length > 0 ? undefined : emptiness);
    if (failure === undefined && loss === undefined) return undefined;
    const isCovered = this.#usable.some(({ catalog }) => {
      const range = catalog.contents.ranges.at(-1);
      const isCopy = range !== undefined && historiesOf(contents).includes(range.history);
      return isCopy && !objectsOf(contents).some((object) => isAfter(object, range));
    });
    if (isCovered) return undefined;
    const name = `the archive ${location}`;
    return (
      failure ?? { name, problem: loss!, advice: [ANOTHER_COPY], isPartial: ranges.length > 0 }
    );
  }

  /** Says why neither the archive nor a copy has all that its archiver has reported. */
  #lackOf(known: KnownArchive): UnreadableSource | undefined {
    const found = this.#found.get(known.id)!;
    const isOpen = 'catalog' in found;
    if (isOpen && this.#damageOf(found) !== undefined) return undefined;
    const best = longestOf([...(isOpen ? [found] : []), ...this.#copiesOf(known)]);
    if (best === undefined) return isOpen ? undefined : found;
    const { location, keepFromIdx = -1 } = known;
    if (location === undefined || endOf(best) > keepFromIdx) return undefined;
    const problem = `its archiver has stored the entry at index ${keepFromIdx}, but ${best.store.location} ends before that, at ${endOf(best)}`;
    const source = isOpen
      ? { name: `the archive ${location.path}`, advice: [ANOTHER_COPY] }
      : found;
    return { ...source, problem, needsSecret: false, isPartial: true };
  }

  #copiesOf({ histories }: KnownArchive): readonly Watched[] {
    if (histories !== undefined) {
      return this.#usable.filter(({ catalog }) =>
        historiesOf(catalog.contents).some((id) => histories.includes(id)),
      );
    }
    // Without the ids, a named archive can be matched only if a single one is missing.
    const found = this.#known.map(({ id }) => this.#found.get(id)!);
    const isSingle = found.filter((each) => !('catalog' in each)).length === 1;
    return isSingle ? this.#usable.filter((each) => !found.includes(each)) : [];
  }

  async #find({ id, location }: KnownArchive): Promise<Watched | UnreadableSource> {
    if (location === undefined) return UNLOCATED;
    const { path, host, isEncrypted } = location;
    const needsSecret = isBucketUrl(path) || isEncrypted;
    if (!isBucketUrl(path) && host !== hostname()) {
      const [name, problem] = [`the archive ${path}`, `it is on the host ${host}`];
      return { name, problem, advice: [], needsSecret, remote: { ...location, id } };
    }
    try {
      if (!isBucketUrl(path)) await requireAnswer(path);
      return await this.#add(path);
    } catch (error) {
      if (!(error instanceof OmnikvError)) throw error;
      return { ...unreadableFor(path, error), needsSecret };
    }
  }

  async #add(location: string): Promise<Watched> {
    const { key, clusterId } = this.#selection;
    const latest = clusterId === undefined ? await openLatest(location, key) : undefined;
    const catalog = latest ?? (await openCatalog(location, key, clusterId));
    const same = this.#watched.find(
      (each) => each.catalog.store.location === catalog.store.location,
    );
    if (same !== undefined) return same;
    const aliveAfterMs = Math.max(epochMs(), endTimeOf(catalog));
    const times = { openedAtMs: this.#nowMs(), aliveAfterMs, servedAtMs: -Infinity };
    this.#watched.push({ catalog, endIdx: endOf(catalog), ...times });
    return this.#watched.at(-1)!;
  }
}

/** The usual advice about a key or about damage names flags that only a restore has. */
function unreadableFor(location: string, error: OmnikvError): UnreadableSource {
  const needsSecret = errorIdOf(error) === 'OMNIKV_KEY_FILE';
  const usual = errorIdOf(error) === 'OMNIKV_CORRUPT_DATA' ? [ANOTHER_COPY] : adviceOf(error);
  const name = `the archive ${location}`;
  return { name, problem: reasonOf(error), advice: needsSecret ? [] : usual, needsSecret };
}

function longestOf(watched: readonly Watched[]): Catalog | undefined {
  const restorable = watched.map(({ catalog }) => catalog).filter((each) => endOf(each) >= 0);
  return restorable.toSorted((a, b) => endOf(b) - endOf(a))[0];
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
