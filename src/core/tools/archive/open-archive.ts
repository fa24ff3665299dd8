/** Opens the state of one moment in an archive, for a restore or an export. */

import { resolve } from 'node:path';

import { nextTurn } from '../backup/ended.js';
import type { OpenBackup } from '../backup/open-backup.js';
import { memorySource, type StateSource } from '../backup/state-source.js';
import { errorIdOf, OmnikvError, reasonOf } from '../../base/errors.js';
import { adviceForDirectory, TemporaryFile } from '../files/index.js';
import type { StoredUser } from '../../logic/kv/model/access.js';
import { fragmentsOf } from '../../logic/kv/redis/snapshot-fragments.js';
import { SnapshotEncoder } from '../../logic/wire/snapshot-codec.js';
import { formatTime, lostFiles, readCatalog, type Catalog, type Range } from './catalog.js';
import { damaged, Replay, type ReplayLimit } from './replay.js';

export type Moment =
  | { readonly kind: 'latest' }
  /** The state with the writes that the leader began before this Unix time. */
  | { readonly kind: 'at'; readonly timeMs: number }
  | { readonly kind: 'before'; readonly idx: number };

export interface ArchiveSource extends StateSource {
  /** The latest time in the entries of the state. */
  readonly timeMs: number;
  /** What the user must know about the archive's files. */
  readonly warnings: readonly string[];
}

/** Like `readCatalog`, but throws OMNIKV_DATA_MISSING for a directory that is no archive. */
export function openCatalog(path: string): Catalog {
  const catalog = readCatalog(resolve(path));
  const { directory, snapshots, segments, warnings } = catalog;
  if (snapshots.length + segments.length + warnings.length > 0) return catalog;
  throw new OmnikvError('OMNIKV_DATA_MISSING', `${directory} is a directory, but not an archive`, {
    suggestions: adviceForDirectory(directory) ?? [
      'Name a backup file, or a directory that omnikv backup --follow has written.',
    ],
  });
}

/** The state is held in memory. Throws OMNIKV_NOT_ARCHIVED, OMNIKV_CORRUPT_DATA or OMNIKV_IO. */
export async function archiveSource(catalog: Catalog, moment: Moment): Promise<ArchiveSource> {
  const { stateMachine, loggedBytes, timeMs } = await replayTo(catalog, moment);
  const warnings = [...catalog.warnings];
  const gapTime = timeOfOpenGap(catalog);
  if (moment.kind === 'latest' && gapTime !== undefined)
    warnings.push(`the writes after ${gapTime} are left out: no snapshot follows the gap there`);
  const source = memorySource(stateMachine, { clusterId: catalog.clusterId!, loggedBytes });
  return { ...source, timeMs, warnings };
}

export interface LatestUsers {
  readonly users: readonly StoredUser[];
  /** Says if the archive shows that the cluster went on after that state. */
  readonly warnings: readonly string[];
}

/** The Redis users of the archive's latest state, so that going back revives none (D40). */
export async function latestUsers(catalog: Catalog): Promise<LatestUsers> {
  const { stateMachine } = await replayTo(catalog, { kind: 'latest' }).catch((error: unknown) => {
    if (errorIdOf(error) !== 'OMNIKV_CORRUPT_DATA') throw error;
    // The usual advice is to select an earlier state, which the user has already done.
    throw damaged(`--keep-users needs the latest state: ${reasonOf(error)}`, [
      'Omit --keep-users, and create the users again with access password --password-file.',
    ]);
  });
  const users = stateMachine.access.users ?? [];
  const gapTime = timeOfOpenGap(catalog);
  if (gapTime === undefined) return { users, warnings: [] };
  const reason = `the users are those of ${gapTime}, because no snapshot follows the gap there`;
  return { users, warnings: [`${reason}; any that were revoked since then must be revoked again`] };
}

/** When the last range ends, if the log continues after a gap without a snapshot. */
function timeOfOpenGap({ ranges, segments }: Catalog): string | undefined {
  const { toIdx, toMs } = ranges.at(-1)!;
  return (segments.at(-1)?.endIdx ?? 0) > toIdx ? formatTime(toMs) : undefined;
}

/** Writes the state to a temporary backup file. */
export async function backupOf(source: StateSource, name: string): Promise<OpenBackup> {
  const file = new TemporaryFile();
  try {
    const encoder = new SnapshotEncoder(source.snapshotIdx);
    for (const part of source.parts()) {
      // The source also yields the whole value after its fragments.
      if (part.kind === 'fragment') continue;
      for (const each of part.kind === 'redisKeys' ? fragmentsOf(part) : [part]) {
        file.append(encoder.encode(each));
      }
      await nextTurn();
    }
    file.append(encoder.end());
    return { name, file };
  } catch (error) {
    file.close();
    throw error;
  }
}

async function replayTo(catalog: Catalog, moment: Moment): Promise<Replay> {
  const range = rangeOf(catalog, moment);
  const limit: ReplayLimit = {
    idx: moment.kind === 'before' ? moment.idx : range.toIdx,
    timeMs: moment.kind === 'at' ? moment.timeMs : Infinity,
  };
  const replay = new Replay(catalog);
  await replay.load(
    catalog.snapshots.findLast(({ idx, timeMs }) => idx <= limit.idx && timeMs < limit.timeMs)!,
  );
  await replay.run(limit);
  return replay;
}

/** Returns the range that contains the moment, or throws. */
export function rangeOf(catalog: Catalog, moment: Moment): Range {
  const range = catalog.ranges.findLast(({ fromIdx, toIdx, fromMs, toMs }) => {
    if (moment.kind === 'at') return fromMs <= moment.timeMs && moment.timeMs <= toMs;
    return moment.kind === 'latest' || (fromIdx <= moment.idx && moment.idx <= toIdx);
  });
  if (range !== undefined && moment.kind !== 'latest') return range;
  const lost = lostFiles(catalog, range === undefined ? 0 : range.toIdx + 1);
  if (range !== undefined && lost.length === 0) return range;
  const ranges = catalog.ranges.map((each) => `the archive has ${describeRange(each)}`);
  if (lost.length > 0) {
    const advice = ranges.length > 0 ? ['--at or --before selects a state that is intact.'] : [];
    throw damaged(`the archive lacks that state: ${lost.join('; ')}`, [...ranges, ...advice]);
  }
  throw new OmnikvError('OMNIKV_NOT_ARCHIVED', describeOutside(catalog, moment), {
    suggestions: [...catalog.warnings, ...ranges],
  });
}

function describeOutside({ directory, ranges }: Catalog, moment: Moment): string {
  const [first, last] = [ranges[0], ranges.at(-1)];
  if (moment.kind === 'latest' || first === undefined || last === undefined)
    return `${directory} has no complete snapshot yet`;
  const [name, isEarly, isLate] =
    moment.kind === 'at'
      ? [formatTime(moment.timeMs), moment.timeMs < first.fromMs, moment.timeMs > last.toMs]
      : [`index ${moment.idx}`, moment.idx < first.fromIdx, moment.idx > last.toIdx];
  if (isLate)
    return `${name} is after the end of the archive; without --at or --before, its latest state is used`;
  return `${name} is ${isEarly ? 'before the start' : 'in a gap'} of the archive`;
}

export function describeRange({ fromMs, toMs, fromIdx, toIdx }: Range): string {
  return `${formatTime(fromMs)} to ${formatTime(toMs)} (index ${fromIdx} to ${toIdx})`;
}
