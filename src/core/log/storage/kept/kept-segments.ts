/**
 * Keeps the segments that a snapshot has replaced until an archive has their entries (Y2).
 *
 * A kept segment is renamed from `.seg` to `.kept`, so recovery never reads it, and it may be damaged
 * or deleted at any time. At the bound, the newest segments are given up: an archive can use only the
 * entries that continue its own. Of several archives, the one that is furthest behind loses first (Y40).
 * The segments that the retention needs, for the undo of a flush, have bounds of their own (Y51),
 * so they cause no gap.
 */

import { KEPT_LOG_SHARE } from '../../../base/limits.ts';
import { isOutOfSpace } from '../../../base/system-error.ts';
import type { FileSystem, Logger } from '../../../base/platform/ports/index.ts';
import { parseSegmentFileName } from '../format/segment-header.ts';
import { removing, type BackgroundCalls, type DiskCall } from '../directory/background-calls.ts';

export interface SegmentFile {
  readonly seq: number;
  /** The length of the log when the segment was opened. */
  readonly firstIdx: number;
  readonly path: string;
}

export interface KeptSegment extends SegmentFile {
  readonly sizeBytes: number;
}

export interface SegmentRetention {
  /** False if no segment can be needed. */
  readonly isActive: boolean;
  /** Returns the numbers of the compacted segments that must stay. */
  choose(kept: readonly KeptSegment[]): ReadonlySet<number>;
}

export interface KeptSegmentsOptions {
  readonly fileSystem: FileSystem;
  readonly calls: BackgroundCalls;
  readonly logger: Logger | undefined;
  readonly found: readonly KeptSegment[];
  /** The paths of the segments that are still part of the log, oldest first. */
  readonly live: ReadonlyMap<number, string>;
  readonly maxBytes: number;
  /** The space above the disk's reserve, including that of the kept segments. */
  readonly spareBytes: () => number | undefined;
  readonly retention: () => SegmentRetention | undefined;
  /** Called with a disk error, which must stop the storage (D17). */
  readonly failed: (error: Error) => void;
}

/**
 * Returns the kept segments among the files of the log's directory, oldest first. A power cut can
 * leave a segment under both names, and the second one is then removed.
 */
export function recoverKept(
  fileSystem: FileSystem,
  paths: readonly string[],
  firstLiveSeq: number,
): KeptSegment[] {
  return paths
    .filter((path) => path.endsWith('.kept'))
    .sort()
    .flatMap((path) => {
      const segment = segmentAt(path);
      const status = fileSystem.status(path);
      if (segment === undefined || status?.kind !== 'file') return [];
      if (segment.seq < firstLiveSeq) return [{ ...segment, sizeBytes: status.sizeBytes }];
      fileSystem.remove(path);
      return [];
    });
}

export class KeptSegments {
  readonly #options: KeptSegmentsOptions;
  #kept: KeptSegment[];
  /** The size of the files whose removal has begun. */
  #leavingBytes = 0;
  #fromIndices = [0];
  #isWanted: () => boolean | undefined = () => undefined;
  #retainedSeqs: ReadonlySet<number> | undefined;
  #hasWarned = false;

  constructor(options: KeptSegmentsOptions) {
    this.#options = options;
    this.#kept = [...options.found];
  }

  /** The disk space of the kept segments, which counts as free because they give way (D46). */
  get sizeBytes(): number {
    return sizeOf(this.#kept) + this.#leavingBytes;
  }

  /**
   * The part of `sizeBytes` that counts under `limitBytes`.
   * @internal
   */
  get archiveBytes(): number {
    return sizeOf(this.#kept.filter(({ seq }) => !this.#retainedSeqs?.has(seq)));
  }

  get limitBytes(): number {
    const { maxBytes, spareBytes } = this.#options;
    return Math.floor(Math.max(0, Math.min(maxBytes, KEPT_LOG_SHARE * (spareBytes() ?? Infinity))));
  }

  /** Lists the kept and the live segments, oldest first. Their numbers may have gaps. */
  list(): SegmentFile[] {
    return [...this.#kept, ...Array.from(this.#options.live.values(), (path) => segmentAt(path)!)];
  }

  /** While `isWanted` returns undefined, the kept segments stay, but no further one is added. */
  keepWhile(isWanted: () => boolean | undefined): void {
    this.#isWanted = isWanted;
  }

  /** Reports, for each archive, the index below which it needs no entry. */
  keepFrom(idx: number, ...others: number[]): void {
    const indices = [idx, ...others].sort((a, b) => a - b);
    if (indices[0] !== this.#fromIndices[0]) this.#hasWarned = false;
    this.#fromIndices = indices;
    this.release();
  }

  /** Takes over a segment that has just left the log. Returns false if the caller must remove it. */
  adopt(path: string): boolean {
    const isRetaining = this.#options.retention()?.isActive === true;
    const { fileSystem } = this.#options;
    const segment = segmentAt(path)!;
    const isForArchive = this.#isWanted() === true && segment.seq >= this.#firstNeededSeq();
    if (!isForArchive && !isRetaining) return false;
    const sizeBytes = fileSystem.status(path)?.sizeBytes ?? 0;
    const candidate = { ...segment, sizeBytes };
    const others = this.#notRetained([...this.#kept, candidate]);
    if (!isForArchive && others.includes(candidate)) return false;
    const excess = this.#beyondLimit(this.#neededByArchive(others));
    if (excess.includes(candidate)) {
      this.#warnOfLimit();
      return false;
    }
    const keptPath = path.replace(/\.seg$/, '.kept');
    try {
      fileSystem.rename(path, keptPath);
    } catch (error) {
      if (isOutOfSpace(error)) return false;
      throw error;
    }
    this.#kept.push({ ...segment, path: keptPath, sizeBytes });
    if (excess.length > 0 || isRetaining) this.release();
    return true;
  }

  /** Starts to remove the segments that are no longer needed, and those beyond a bound. */
  release(): void {
    const others = this.#notRetained(this.#kept);
    if (others.length === 0) return;
    const needed = this.#neededByArchive(others);
    const excess = this.#beyondLimit(needed);
    if (excess.length > 0) this.#warnOfLimit();
    const leaving = [...others.slice(0, others.length - needed.length), ...excess];
    if (leaving.length === 0) return;
    this.#kept = this.#kept.filter((segment) => !leaving.includes(segment));
    const { calls, failed } = this.#options;
    this.#leavingBytes += sizeOf(leaving);
    calls.run(this.#removing(leaving), (error) => {
      if (error !== undefined && !calls.hasEnded) failed(error);
    });
  }

  /** Drops the segments that another program has deleted from the list. */
  forgetDeleted(): void {
    // A listing would wait for a slow removal in the directory, whereas a name is cached (R8).
    const { fileSystem } = this.#options;
    this.#kept = this.#kept.filter(({ path }) => fileSystem.status(path) !== undefined);
  }

  #notRetained(segments: readonly KeptSegment[]): KeptSegment[] {
    const seqs = (this.#retainedSeqs = this.#options.retention()?.choose(segments));
    return segments.filter(({ seq }) => !seqs?.has(seq));
  }

  #neededByArchive(segments: readonly KeptSegment[]): KeptSegment[] {
    const neededSeq = this.#isWanted() === false ? Infinity : this.#firstNeededSeq();
    return segments.filter(({ seq }) => seq >= neededSeq);
  }

  /** Chooses the segments to give up: the newest of those that only the oldest position needs. */
  #beyondLimit(segments: readonly KeptSegment[]): KeptSegment[] {
    let excessBytes = sizeOf(segments) - this.limitBytes;
    if (excessBytes <= 0) return [];
    const all = [...this.list(), ...segments].sort((a, b) => a.seq - b.seq);
    const neededSeqs = this.#fromIndices.map((idx) => seqOf(idx, all));
    const [staying, leaving]: [KeptSegment[], KeptSegment[]] = [[...segments], []];
    while (excessBytes > 0) {
      const nextSeq = neededSeqs.find((seq) => seq > staying[0]!.seq) ?? Infinity;
      const at = staying.findLastIndex(({ seq }) => seq < nextSeq);
      excessBytes -= staying[at]!.sizeBytes;
      leaving.push(...staying.splice(at, 1));
    }
    return leaving;
  }

  #firstNeededSeq(): number {
    return seqOf(this.#fromIndices[0]!, this.list());
  }

  /** The directory needs no sync, because a file that returns after a power cut does no harm. */
  *#removing(segments: readonly KeptSegment[]): Generator<DiskCall, void> {
    for (const { path, sizeBytes } of segments) {
      yield removing(this.#options.fileSystem, path);
      this.#leavingBytes -= sizeBytes;
    }
  }

  #warnOfLimit(): void {
    if (this.#hasWarned || this.#options.maxBytes === 0) return;
    this.#hasWarned = true;
    this.#options.logger?.warn('storage.keptLogFull', { limitBytes: this.limitBytes });
  }
}

/** An entry was last written in or after the last segment that began without it. */
export function seqOf(idx: number, segments: readonly SegmentFile[]): number {
  return segments.findLast(({ firstIdx }) => firstIdx <= idx)?.seq ?? 0;
}

export function segmentAt(path: string): SegmentFile | undefined {
  const file = path.slice(path.lastIndexOf('/') + 1);
  const name = parseSegmentFileName(file.replace(/\.kept$/, '.seg'));
  return name && { seq: name.seq, firstIdx: name.firstIdx, path };
}

function sizeOf(segments: readonly KeptSegment[]): number {
  return segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}
