/** Derives from a listing which moments an archive can restore, and what it has lost. */

import {
  FORMAT_1_HISTORY,
  isFormat1,
  numberOf,
  type ArchiveObject,
  type LogObject,
  type SnapshotObject,
} from './names.ts';

/** A span in which every state can be restored. All bounds are inclusive. */
export interface Range {
  readonly history: string;
  readonly fromIdx: number;
  readonly toIdx: number;
  readonly fromMs: number;
  readonly toMs: number;
  /** False if the log up to the snapshot's time is lost, so the states may be older than the times. */
  readonly isDated: boolean;
}

/** An object that is known to be missing, damaged or cold, with a sentence that says so. */
export type Unusable = ArchiveObject & { readonly problem: string };

/** The lists are ordered by history and index, and a merged object precedes its parts. */
export interface Contents {
  readonly location: string;
  readonly snapshots: readonly SnapshotObject[];
  readonly logs: readonly LogObject[];
  readonly unusable: readonly Unusable[];
  readonly ranges: readonly Range[];
}

export function contentsOf(
  location: string,
  objects: Iterable<ArchiveObject>,
  problems: ReadonlyMap<string, string>,
  excludesCold = false,
): Contents {
  const [snapshots, logs, unusable]: [SnapshotObject[], LogObject[], Unusable[]] = [[], [], []];
  for (const object of objects) {
    const isCold = excludesCold && object.isCold === true;
    const problem = isCold ? coldProblem(location, object) : problems.get(object.name);
    if (problem !== undefined) unusable.push({ ...object, problem });
    else if (object.kind === 'log') logs.push(object);
    else snapshots.push(object);
  }
  snapshots.sort(byPlace);
  logs.sort((a, b) => byStart(a, b) || byEnd(b, a));
  return { location, snapshots, logs, unusable, ranges: rangesOf(snapshots, logs) };
}

export function coldProblem(location: string, { name }: ArchiveObject): string {
  return `${location}/${name} is in cold storage`;
}

export function byPlace(a: SnapshotObject, b: SnapshotObject): number {
  return byHistory(a, b) || a.idx - b.idx || a.timeMs - b.timeMs;
}

function byHistory(a: ArchiveObject, b: ArchiveObject): number {
  if (a.history === b.history) return 0;
  return a.history < b.history ? -1 : 1;
}

function byStart(a: LogObject, b: LogObject): number {
  return byHistory(a, b) || a.firstIdx - b.firstIdx || a.era - b.era || a.fromMs - b.fromMs;
}

export function byEnd(a: LogObject, b: LogObject): number {
  return byHistory(a, b) || a.endIdx - b.endIdx || a.era - b.era || a.toMs - b.toMs;
}

function rangesOf(snapshots: readonly SnapshotObject[], logs: readonly LogObject[]): Range[] {
  const ranges: Range[] = [];
  for (const { name, history, idx, timeMs } of snapshots) {
    if (ranges.at(-1)?.history === history && idx <= ranges.at(-1)!.toIdx) continue;
    let last: LogObject | undefined;
    let eraStartMs = timeMs;
    let isDated = isFormat1(name);
    for (const log of logs) {
      if (log.history !== history || log.endIdx < idx) continue;
      if (log.firstIdx > (last?.endIdx ?? idx)) break;
      if (last !== undefined && log.era > last.era) eraStartMs = log.fromMs;
      if (last === undefined || byEnd(log, last) > 0) last = log;
      isDated ||= log.toMs >= timeMs;
    }
    const { endIdx: toIdx = idx, toMs = timeMs } = last ?? {};
    // A moment excludes the writes that carry its own time, and the snapshot includes them.
    const fromMs = (toMs < timeMs ? eraStartMs : timeMs) + 1;
    ranges.push({ history, fromIdx: idx, toIdx, fromMs, toMs: Math.max(fromMs, toMs), isDated });
  }
  return ranges;
}

export function objectsOf({ snapshots, logs, unusable }: Contents): ArchiveObject[] {
  return [...snapshots, ...logs, ...unusable];
}

export function sizeOf(objects: readonly ArchiveObject[]): number {
  return objects.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

export function endOf(object: ArchiveObject): number {
  return object.kind === 'log' ? object.endIdx : object.idx;
}

export function lastTimeOf(object: ArchiveObject): number {
  return object.kind === 'log' ? object.toMs : object.timeMs;
}

export function historiesOf(contents: Contents): string[] {
  return [...new Set(objectsOf(contents).map(({ history }) => history))].sort();
}

export function isAfter(object: ArchiveObject, range: Range | undefined): boolean {
  if (object.history === range?.history) return endOf(object) > range.toIdx;
  return object.history > (range?.history ?? '');
}

/** Says why the archive cannot restore its latest state, if an object shows that it once could. */
export function lossAtEnd(contents: Contents): string | undefined {
  return lossBetween(contents, contents.ranges.at(-1), undefined);
}

/** Returns a sentence about each object that the listing shows to be missing or damaged. */
export function lossesOf(contents: Contents): string[] {
  const { ranges, unusable } = contents;
  const losses = ranges.map((range, at) => lossBetween(contents, range, ranges[at + 1]));
  const all = [...unusable.map(({ problem }) => problem), ...losses, lossAtEnd(contents)];
  return [...new Set(all)].filter((loss) => loss !== undefined);
}

function lossBetween(contents: Contents, range: Range | undefined, next: Range | undefined) {
  const { location, logs, unusable } = contents;
  const isStranded = (object: ArchiveObject): boolean => {
    if (!isAfter(object, range) || (object.kind === 'log' && object.form === 'early')) return false;
    if (next === undefined) return true;
    if (object.history !== range?.history) return false;
    // Format 1 has its ordinary gaps within one history.
    return next.history !== FORMAT_1_HISTORY || endOf(object) < next.fromIdx;
  };
  const [known, log] = [unusable.find(isStranded), logs.find(isStranded)];
  if (known !== undefined || log === undefined) return known?.problem;
  const history = `timeline ${numberOf(log.history)} in ${location}`;
  return log.history === range?.history
    ? `the entries ${range.toIdx} to ${log.firstIdx - 1} of ${history} are missing, before ${log.name}`
    : `the snapshot of ${history} is missing`;
}

export function formatTime(timeMs: number): string {
  return new Date(timeMs).toJSON();
}

/** The history is named unless the archive has only its first. */
export function describeRange(range: Range, contents: Contents): string {
  const { history, fromMs, toMs, fromIdx, toIdx } = range;
  const number =
    numberOf(historiesOf(contents).at(-1)!) > 1 ? ` in timeline ${numberOf(history)}` : '';
  return `${formatTime(fromMs)} to ${formatTime(toMs)} (index ${fromIdx} to ${toIdx})${number}`;
}
