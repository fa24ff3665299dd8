/**
 * The contents of one file: the bytes that readers see, and the older bytes that a power cut may
 * restore.
 *
 * The first write to a sector since the last sync saves its old contents in the open generation. A
 * sync closes that generation and, if it succeeds, discards it. A write therefore costs a copy of
 * the sectors that it touches, and a sync costs almost nothing.
 *
 * Invariant: a sync covers the writes made before it began, and no later ones.
 */

export const SECTOR_BYTES = 512;
export const SECTORS_PER_PAGE = 8;

/** The writes between the starts of two syncs. */
interface Generation {
  readonly number: number;
  /** The size of the file before this generation. Sectors beyond it held only zeros. */
  readonly sizeBefore: number;
  /** The old contents of the sectors, in the order of their first write. */
  readonly saved: Map<number, SavedSector>;
}

interface SavedSector {
  old: Uint8Array;
  /** Bytes [from, to) of the sector were written. */
  from: number;
  to: number;
}

export interface SyncTicket {
  readonly upTo: number;
  readonly sizeBytes: number;
}

/** A sector whose contents may not be durable. */
export interface UnsyncedSector {
  readonly sector: number;
  /** The sector's earlier contents, oldest first. The first is the durable version. */
  readonly versions: Uint8Array[];
  /** Bytes [from, to) of the sector were written since the last sync. */
  from: number;
  to: number;
  /** True if a failed sync marked the page clean, so that no later sync writes it. */
  readonly isLost: boolean;
}

const ZEROS = new Uint8Array(SECTOR_BYTES);

export class SectorFile {
  #bytes = new Uint8Array(0);
  #sizeBytes = 0;
  #durableSizeBytes = 0;
  /** The unsynced generations, oldest first. The last one may still be open. */
  #generations: Generation[] = [];
  #open: Generation | undefined;
  #lastNumber = 0;
  readonly #lost = new Map<number, UnsyncedSector>();

  static holding(bytes: Uint8Array): SectorFile {
    const file = new SectorFile();
    file.#reserve(bytes.length);
    file.#bytes.set(bytes);
    file.#sizeBytes = bytes.length;
    file.#durableSizeBytes = bytes.length;
    return file;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  get durableSizeBytes(): number {
    return this.#durableSizeBytes;
  }

  get isSynced(): boolean {
    return (
      this.#generations.length === 0 &&
      this.#lost.size === 0 &&
      this.#durableSizeBytes === this.#sizeBytes
    );
  }

  /** Returns a copy, which is shorter than `length` at the end of the file. */
  read(position: number, length: number): Uint8Array {
    const end = Math.min(position + length, this.#sizeBytes);
    return this.#bytes.slice(Math.min(position, end), end);
  }

  write(bytes: Uint8Array, position: number): void {
    if (bytes.length === 0) return;
    const end = position + bytes.length;
    const generation = this.#open ?? this.#begin();
    this.#reserve(end);
    const last = Math.floor((end - 1) / SECTOR_BYTES);
    for (let sector = Math.floor(position / SECTOR_BYTES); sector <= last; sector++) {
      const start = sector * SECTOR_BYTES;
      const from = Math.max(position - start, 0);
      this.#save(generation, sector, from, Math.min(end - start, SECTOR_BYTES));
    }
    if (this.#lost.size > 0) this.#redirty(generation, position, end);
    this.#bytes.set(bytes, position);
    if (end > this.#sizeBytes) this.#sizeBytes = end;
  }

  beginSync(): SyncTicket {
    this.#open = undefined;
    return { upTo: this.#lastNumber, sizeBytes: this.#sizeBytes };
  }

  /**
   * Makes everything that was written before the sync began durable, except the sectors that an
   * earlier failed sync has lost.
   */
  endSync({ upTo, sizeBytes }: SyncTicket): void {
    while (this.#generations[0] !== undefined && this.#generations[0].number <= upTo) {
      this.#generations.shift();
    }
    this.#durableSizeBytes = Math.max(this.#durableSizeBytes, sizeBytes);
  }

  /**
   * Models a failed sync: its pages are marked clean, so no later sync writes them unless they are
   * modified again. `hasArrived` decides whether a page reached the disk anyway.
   */
  failSync({ upTo }: SyncTicket, hasArrived: (page: number) => boolean): void {
    const failed = this.unsynced(upTo);
    this.#generations = this.#generations.filter(({ number }) => number > upTo);
    const later = new Set(
      this.#generations.flatMap(({ saved }) => [...saved.keys()].map((sector) => pageOf(sector))),
    );
    const arrived = new Map<number, boolean>();
    for (const found of failed) {
      const page = pageOf(found.sector);
      if (!arrived.has(page)) arrived.set(page, hasArrived(page));
      if (arrived.get(page) === true) continue;
      // The page is already dirty again, so the next sync writes all of it.
      if (later.has(page)) this.#adopt(found);
      else this.#lost.set(found.sector, { ...found, isLost: true });
    }
  }

  /** Returns the contents that are guaranteed to be on disk. */
  durableBytes(): Uint8Array {
    const copy = this.#bytes.slice(0, roundUp(this.#sizeBytes));
    for (const { sector, versions } of this.unsynced()) {
      copy.set(versions[0]!, sector * SECTOR_BYTES);
    }
    return copy.slice(0, this.#durableSizeBytes);
  }

  /**
   * Returns each unsynced sector of the generations up to `upTo`, with its earlier contents.
   * Without `upTo`, the sectors that a failed sync has lost are included.
   */
  unsynced(upTo = Infinity): UnsyncedSector[] {
    const found = new Map<number, UnsyncedSector>(upTo === Infinity ? this.#lost : []);
    for (const generation of this.#generations) {
      if (generation.number > upTo) break;
      for (const [sector, { old, from, to }] of generation.saved) {
        const seen = found.get(sector);
        if (seen === undefined) {
          found.set(sector, { sector, versions: [old], from, to, isLost: false });
          continue;
        }
        seen.versions.push(old);
        extend(seen, from, to);
      }
    }
    return [...found.values()];
  }

  /** Returns a mutable view of a sector, for injecting crashes and corruption. */
  sectorBytes(sector: number): Uint8Array {
    return this.#bytes.subarray(sector * SECTOR_BYTES, (sector + 1) * SECTOR_BYTES);
  }

  /** Makes the current contents durable, truncated to `sizeBytes`. */
  settle(sizeBytes: number): void {
    this.#generations = [];
    this.#open = undefined;
    this.#lost.clear();
    this.#bytes.fill(0, sizeBytes);
    this.#sizeBytes = sizeBytes;
    this.#durableSizeBytes = sizeBytes;
  }

  #begin(): Generation {
    this.#lastNumber += 1;
    const generation = { number: this.#lastNumber, sizeBefore: this.#sizeBytes, saved: new Map() };
    this.#generations.push(generation);
    this.#open = generation;
    return generation;
  }

  #save({ saved, sizeBefore }: Generation, sector: number, from: number, to: number): void {
    const seen = saved.get(sector);
    if (seen !== undefined) {
      extend(seen, from, to);
      return;
    }
    const wasEmpty = sector * SECTOR_BYTES >= sizeBefore;
    saved.set(sector, { old: wasEmpty ? ZEROS : this.sectorBytes(sector).slice(), from, to });
  }

  /** A write to a page makes all of it dirty again, lost sectors included. */
  #redirty(generation: Generation, position: number, end: number): void {
    const firstPage = pageOf(Math.floor(position / SECTOR_BYTES));
    const lastPage = pageOf(Math.floor((end - 1) / SECTOR_BYTES));
    for (const [sector, found] of [...this.#lost]) {
      if (pageOf(sector) < firstPage || pageOf(sector) > lastPage) continue;
      this.#lost.delete(sector);
      this.#adopt(found, generation);
    }
  }

  /**
   * Moves a sector into a later generation. Until that is synced, the disk holds the oldest
   * version.
   */
  #adopt(found: UnsyncedSector, into?: Generation): void {
    const page = pageOf(found.sector);
    const { saved } =
      into ??
      this.#generations.find((each) => [...each.saved.keys()].some((at) => pageOf(at) === page))!;
    const { sector, from, to } = found;
    const old = found.versions[0]!;
    const seen = saved.get(sector);
    if (seen === undefined) saved.set(sector, { old, from, to });
    else {
      seen.old = old;
      extend(seen, from, to);
    }
  }

  #reserve(sizeBytes: number): void {
    if (sizeBytes <= this.#bytes.length) return;
    const grown = new Uint8Array(roundUp(Math.max(sizeBytes, 2 * this.#bytes.length)));
    grown.set(this.#bytes);
    this.#bytes = grown;
  }
}

function pageOf(sector: number): number {
  return Math.floor(sector / SECTORS_PER_PAGE);
}

function roundUp(sizeBytes: number): number {
  return Math.ceil(sizeBytes / SECTOR_BYTES) * SECTOR_BYTES;
}

function extend(written: { from: number; to: number }, from: number, to: number): void {
  written.from = Math.min(written.from, from);
  written.to = Math.max(written.to, to);
}
