/**
 * Finds out what an archive holds, from the end files, the heads of the snapshots, and the log files
 * that are not complete. The other bytes are checked when they are used.
 */

import { readdirSync, statSync } from 'node:fs';

import { readSnapshot } from '../backup/read-snapshot.js';
import { errorIdOf, OmnikvError, reasonOf } from '../../base/errors.js';
import { nodeFileSystem } from '../../io/platform/node/node-file-system.js';
import { withIo } from '../../io/storage/format/storage-errors.js';
import { decodeLogEnd, parseName, pathOf, readRecord, type LogEnd } from './format.js';
import { describeStop, readIfThere, scanLog } from './read-log.js';

export interface ArchivedSnapshot {
  readonly idx: number;
  /** The latest Unix time in the entries that the snapshot covers. */
  readonly timeMs: number;
  readonly sizeBytes: number;
}

/** A log file with the entries that it should have. The file may be missing or damaged. */
export interface Segment extends Omit<LogEnd, 'clusterId'> {
  /** Undefined if the file is missing. */
  readonly sizeBytes: number | undefined;
}

/** A span in which every state can be restored. All bounds are inclusive. */
export interface Range {
  readonly fromIdx: number;
  readonly toIdx: number;
  readonly fromMs: number;
  readonly toMs: number;
}

export interface Catalog {
  readonly directory: string;
  /** Undefined if no readable file names the cluster. */
  readonly clusterId: string | undefined;
  /** These three lists are in ascending order. */
  readonly snapshots: readonly ArchivedSnapshot[];
  readonly segments: readonly Segment[];
  readonly ranges: readonly Range[];
  /** A sentence about each file that is unusable or cut short, which need not prevent a restore. */
  readonly warnings: readonly string[];
  /** The warnings that a copy made in the middle of a write cannot explain. */
  readonly damage: readonly string[];
}

/** Whether the path is a directory with a file of an archive. */
export function isArchive(path: string): boolean {
  try {
    return readdirSync(path).some((name) => parseName(name) !== undefined);
  } catch {
    return false;
  }
}

/** Throws OMNIKV_IO, OMNIKV_UNSUPPORTED_FORMAT, or OMNIKV_CORRUPT_DATA for files of two clusters. */
export function readCatalog(directory: string): Catalog {
  const files = withIo(directory, 'listing', () => readdirSync(directory))
    .flatMap((name) => parseName(name) ?? [])
    .sort((a, b) => a.idx - b.idx);
  const reader = new CatalogReader(directory);
  const snapshots = files.flatMap(({ kind, idx }) => {
    return kind === 'snapshot' ? (reader.snapshot(idx) ?? []) : [];
  });
  const firstIndices = new Set(files.flatMap(({ kind, idx }) => (kind === 'snapshot' ? [] : idx)));
  const segments = [...firstIndices].map((idx, at) => {
    return reader.segment(idx, at === firstIndices.size - 1);
  });
  const { clusterId, warnings, damage } = reader;
  return {
    directory,
    clusterId,
    snapshots,
    segments,
    ranges: rangesOf(snapshots, segments),
    warnings,
    damage,
  };
}

class CatalogReader {
  readonly warnings: string[] = [];
  readonly damage: string[] = [];
  readonly #directory: string;
  #first: { readonly clusterId: string; readonly path: string } | undefined;

  constructor(directory: string) {
    this.#directory = directory;
  }

  get clusterId(): string | undefined {
    return this.#first?.clusterId;
  }

  snapshot(idx: number): ArchivedSnapshot | undefined {
    const path = pathOf(this.#directory, 'snapshot', idx);
    const read = this.#readHead(path);
    if (read?.part.kind !== 'head') return undefined;
    const { clusterId, stampMs = 0, coordination } = read.part;
    this.#checkCluster(clusterId, path);
    const timeMs = Math.max(stampMs, coordination?.wallMs ?? 0);
    if (read.snapshotIdx === idx) return { idx, timeMs, sizeBytes: sizeOf(path) ?? 0 };
    this.#noteDamage(`${path} holds the state at another index`);
    return undefined;
  }

  segment(firstIdx: number, isLast: boolean): Segment {
    const directory = this.#directory;
    const end = this.#readEnd(firstIdx, isLast);
    const sizeBytes = sizeOf(pathOf(directory, 'log', firstIdx));
    if (end?.isComplete === true) return { ...end, sizeBytes };
    const name = { directory, firstIdx, clusterId: this.clusterId };
    const { endIdx, untilMs, stop } = scanLog(name);
    const found = { firstIdx, endIdx, untilMs, sizeBytes, isComplete: false };
    if (end === undefined) {
      if (stop.kind !== 'short') this.#noteDamage(describeStop(name, stop));
      return { ...found, snapshotIdx: 0 };
    }
    const { snapshotIdx } = end;
    if (endIdx >= end.endIdx)
      return { ...found, snapshotIdx, untilMs: Math.max(untilMs, end.untilMs) };
    // Only the newest file can have grown between the moments at which a copy read the two files.
    if (!isLast || stop.kind !== 'short') return { ...end, sizeBytes };
    this.warnings.push(
      `${describeStop(name, stop)}, as a copy of a growing file may: ` +
        `it lacks the entries from ${endIdx} on, up to ${formatTime(end.untilMs)}`,
    );
    return { ...found, snapshotIdx };
  }

  #readHead(path: string) {
    try {
      const [first] = readSnapshot(nodeFileSystem, path);
      return first;
    } catch (error) {
      // The writer may have removed the file since the directory was listed.
      if (sizeOf(path) === undefined) return undefined;
      if (errorIdOf(error) !== 'OMNIKV_CORRUPT_DATA') throw error;
      this.#noteDamage(reasonOf(error));
      return undefined;
    }
  }

  #readEnd(firstIdx: number, isLast: boolean): LogEnd | undefined {
    const path = pathOf(this.#directory, 'end', firstIdx);
    const bytes = readIfThere(path);
    const read = bytes && readRecord(bytes, 0);
    const end = read?.kind === 'record' ? decodeLogEnd(read.body, path) : undefined;
    if (end?.firstIdx === firstIdx) {
      this.#checkCluster(end.clusterId, path);
      return end;
    }
    const what = bytes === undefined ? 'missing' : 'damaged';
    const warning = `${path} is ${what}, so it is unknown whether its log file is complete`;
    // The writer creates the newest end file after its log file, and fills it after that.
    if (isLast && (bytes?.length ?? 0) === 0) this.warnings.push(warning);
    else this.#noteDamage(warning);
    return undefined;
  }

  #noteDamage(warning: string): void {
    this.warnings.push(warning);
    this.damage.push(warning);
  }

  #checkCluster(clusterId: string, path: string): void {
    const first = (this.#first ??= { clusterId, path });
    if (first.clusterId === clusterId) return;
    throw new OmnikvError(
      'OMNIKV_CORRUPT_DATA',
      `${first.path} and ${path} are of different clusters`,
      {
        suggestions: ['Copy each archive into a directory of its own.'],
      },
    );
  }
}

function rangesOf(snapshots: readonly ArchivedSnapshot[], segments: readonly Segment[]): Range[] {
  const ranges: Range[] = [];
  for (const { idx, timeMs } of snapshots) {
    if (idx <= (ranges.at(-1)?.toIdx ?? -1)) continue;
    // A moment excludes the writes that carry its own time, and the snapshot includes them.
    const fromMs = timeMs + 1;
    let [toIdx, toMs] = [idx, fromMs];
    for (const { firstIdx, endIdx, untilMs } of segments) {
      if (firstIdx <= toIdx && toIdx <= endIdx) [toIdx, toMs] = [endIdx, Math.max(toMs, untilMs)];
    }
    ranges.push({ fromIdx: idx, toIdx, fromMs, toMs });
  }
  return ranges;
}

/** Names the missing files that keep entries from `fromIdx` on out of every range. */
export function lostFiles(catalog: Catalog, fromIdx = 0): string[] {
  const { directory, snapshots, segments, ranges } = catalog;
  const lost = segments.flatMap(({ endIdx, snapshotIdx }) => {
    const isCovered = ranges.some((range) => range.fromIdx <= endIdx && endIdx <= range.toIdx);
    if (endIdx < fromIdx || snapshotIdx === 0 || isCovered) return [];
    if (!snapshots.some(({ idx }) => idx === snapshotIdx))
      return `${pathOf(directory, 'snapshot', snapshotIdx)} is missing or damaged`;
    if (endIdx < snapshotIdx) return [];
    const { toIdx } = ranges.findLast((range) => range.fromIdx <= snapshotIdx)!;
    const last = segments.findLast((segment) => segment.endIdx === toIdx);
    return last?.isComplete === false
      ? `${pathOf(directory, 'log', last.firstIdx)} ends too early, or the next log file is missing`
      : `the log file with entry ${toIdx} is missing, such as ${pathOf(directory, 'log', toIdx)}`;
  });
  return [...new Set(lost)];
}

export function formatTime(timeMs: number): string {
  return new Date(timeMs).toJSON();
}

function sizeOf(path: string): number | undefined {
  return withIo(path, 'looking at', () => statSync(path, { throwIfNoEntry: false })?.size);
}
