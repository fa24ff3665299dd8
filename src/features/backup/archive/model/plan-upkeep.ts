/** Decides from a listing what to merge, what to delete, and when a snapshot is due. */

import { byPlace, endOf, lastTimeOf, objectsOf, sizeOf, type Contents } from './contents.ts';
import { isFormat1, type ArchiveObject, type LogObject, type SnapshotObject } from './names.ts';

export interface Retention {
  readonly keepMs: number;
  /** Infinity if the size has no limit. */
  readonly maxBytes: number;
  /** The archiver deletes nothing, and leaves that to a lifecycle rule of the bucket (Y28). */
  readonly isAppendOnly?: boolean | undefined;
}

/**
 * A new snapshot is due once the log after the last one reaches both this size and four times that
 * snapshot's size. This bounds the log that a restore must replay.
 */
const SNAPSHOT_DISTANCE_BYTES = 32 * 2 ** 20;
/** The amount of log alone causes no more snapshots than this allows, which bounds their number. */
const MIN_SNAPSHOT_AGE_MS = 600_000;
const MAX_SNAPSHOT_AGE_MS = 86_400_000;

interface Replacements {
  readonly replaced: ReadonlyMap<LogObject, readonly LogObject[]>;
  readonly rest: readonly LogObject[];
}

/** Several plans ask this of the same contents in each second. */
const replacements = new WeakMap<Contents, Replacements>();

/** Separates the objects that a merged one has replaced from the rest. */
export function findReplaced(contents: Contents): Replacements {
  return replacements.getOrInsertComputed(contents, separateReplaced);
}

function separateReplaced({ logs }: Contents): Replacements {
  const replaced = new Map<LogObject, LogObject[]>();
  const rest: LogObject[] = [];
  let merged: LogObject | undefined;
  for (const log of logs) {
    const isSameEra = merged?.history === log.history && merged.era === log.era;
    if (
      isSameEra &&
      log.form === 'plain' &&
      log.endIdx <= merged!.endIdx &&
      log.toMs <= merged!.toMs
    ) {
      replaced.getOrInsert(merged!, []).push(log);
      continue;
    }
    if (log.form === 'merged') merged = log;
    rest.push(log);
  }
  return { replaced, rest };
}

/** Returns the oldest run of adjacent objects that has reached the count or the size. */
export function planMerge(
  contents: Contents,
  limit: { readonly count: number; readonly sizeBytes: number },
): LogObject[] | undefined {
  let run: LogObject[] = [];
  let sizeBytes = 0;
  for (const log of findReplaced(contents).rest) {
    if (log.form !== 'plain' || isFormat1(log.name) || 2 * log.sizeBytes > limit.sizeBytes)
      continue;
    const last = run.at(-1);
    const isSameEra = last?.history === log.history && last.era === log.era;
    if (!isSameEra || last.endIdx !== log.firstIdx || last.toMs !== log.fromMs)
      [run, sizeBytes] = [[], 0];
    run.push(log);
    sizeBytes += log.sizeBytes;
    if (run.length >= limit.count || sizeBytes >= limit.sizeBytes) return run;
  }
  return undefined;
}

export interface Pruning {
  /** The oldest readable snapshot that stays, which must be verified first (Y5). */
  readonly base: SnapshotObject;
  /** Snapshots come first, so an interrupted deletion leaves no hole after one. */
  readonly objects: readonly ArchiveObject[];
  /** Whether moments within `keepMs` are given up. */
  readonly isForSize: boolean;
}

export function planPrune(
  contents: Contents,
  { keepMs, maxBytes, nowMs }: Retention & { readonly nowMs: number },
): Pruning | undefined {
  // A cold snapshot cannot be verified, but it shows which of the objects are too old.
  const cold = contents.unusable.flatMap((each) =>
    each.kind === 'snapshot' && each.isCold ? each : [],
  );
  const snapshots = [...contents.snapshots, ...cold].sort(byPlace);
  const all = objectsOf(contents);
  const steps = stepsBetween(snapshots, all);
  let agedAt = -1;
  for (const [at, snapshot] of snapshots.entries()) {
    const isContinued = snapshots[at - 1]?.history === snapshot.history;
    const lastMs = Math.max(steps[at]!.lastMs, isContinued ? snapshot.timeMs : 0);
    if (lastMs < nowMs - keepMs) agedAt = at;
    // Objects from a clock that was far ahead go with the first later ones that are old enough.
    else if (lastMs <= nowMs + keepMs) break;
  }
  // The next snapshot must fit before anything that it replaces can go.
  const excessBytes = sizeOf(all) + (snapshots.at(-1)?.sizeBytes ?? 0) - maxBytes;
  let at = agedAt;
  let freedBytes = steps.slice(0, at + 1).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  while (at < snapshots.length - 1 && freedBytes < excessBytes)
    freedBytes += steps[(at += 1)]!.sizeBytes;
  const objects = at < 0 ? [] : all.filter((object) => isBelow(object, snapshots[at]!));
  if (objects.length === 0) return undefined;
  const unreadable = new Set<SnapshotObject>(cold);
  const base = snapshots.slice(at).find((snapshot) => !unreadable.has(snapshot));
  return base && { base, objects, isForSize: at > Math.max(agedAt, 0) };
}

/** For each snapshot, sums up the objects that are below it, but not below the previous one. */
function stepsBetween(snapshots: readonly SnapshotObject[], objects: readonly ArchiveObject[]) {
  const steps = snapshots.map(() => ({ lastMs: 0, sizeBytes: 0 }));
  // The objects are nearly in order, so each search begins where the previous one has ended.
  let at = 0;
  for (const object of objects) {
    while (at > 0 && isBelow(object, snapshots[at - 1]!)) at -= 1;
    while (at < snapshots.length && !isBelow(object, snapshots[at]!)) at += 1;
    const step = steps[at];
    if (step === undefined) continue;
    step.lastMs = Math.max(step.lastMs, lastTimeOf(object));
    step.sizeBytes += object.sizeBytes;
  }
  return steps;
}

/** Whether no state from the snapshot on needs the object. */
export function isBelow(object: ArchiveObject, { history, idx, timeMs }: SnapshotObject): boolean {
  if (object.history !== history) return object.history < history;
  return endOf(object) < idx || (endOf(object) === idx && lastTimeOf(object) < timeMs);
}

/** The first name that a listing must show to confirm the latest state. Undefined means all. */
export function firstNeededName(contents: Contents): string | undefined {
  const snapshot = contents.snapshots.at(-1);
  if (snapshot === undefined) return undefined;
  const first = objectsOf(contents)
    .filter((object) => !isBelow(object, snapshot))
    .reduce((min, { name }) => (name < min ? name : min), snapshot.name);
  // The files of format 1 can be understood only together.
  return isFormat1(first) ? undefined : first;
}

/** Old entries can be deleted only up to a snapshot, so one is taken well before space runs out. */
export function isSnapshotDue(
  contents: Contents,
  history: string,
  { keepMs, maxBytes, isAppendOnly, freeBytes }: Retention & { readonly freeBytes: number },
): boolean {
  const snapshot = contents.snapshots.findLast((each) => each.history === history);
  if (snapshot === undefined) return true;
  const later = findReplaced(contents).rest.filter((log) => {
    // A lifecycle rule also deletes the only snapshot of an idle cluster.
    const isLater = isAppendOnly === true ? !isBelow(log, snapshot) : log.endIdx > snapshot.idx;
    return log.history === history && isLater;
  });
  if (later.length === 0) return false;
  const ageMs = Math.abs(later.at(-1)!.toMs - snapshot.timeMs);
  const logBytes = sizeOf(later);
  const isLong = logBytes >= Math.max(SNAPSHOT_DISTANCE_BYTES, 4 * snapshot.sizeBytes);
  const spaceBytes = Math.min(maxBytes / 4, freeBytes - snapshot.sizeBytes);
  return (
    ageMs >= Math.min(keepMs / 4, isLong ? MIN_SNAPSHOT_AGE_MS : MAX_SNAPSHOT_AGE_MS) ||
    logBytes >= Math.max(spaceBytes, snapshot.sizeBytes / 2)
  );
}
