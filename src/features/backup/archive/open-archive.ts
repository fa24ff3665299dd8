/** Opens the state of one moment in an archive, for a restore or an export. */

import { existsSync, readdirSync } from 'node:fs';

import { errorIdOf, OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import type { KvStateMachine } from '../../../core/store/kv/kv-state-machine.ts';
import type { AccessState, Grant, StoredUser } from '../../../core/store/kv/model/access.ts';
import { fragmentsOf } from '../../../core/store/kv/redis/snapshot-fragments.ts';
import { SnapshotEncoder } from '../../../core/store/wire/snapshot-codec.ts';
import { nextTurn } from '../snapshots/ended.ts';
import type { OpenBackup } from '../snapshots/open-backup.ts';
import { memorySource, type StateSource } from '../snapshots/state-source.ts';
import { adviceForDirectory, TemporaryFile } from '../../../core/files/index.ts';
import { openStore, withKey, type ReadingKey } from '../object-store/index.ts';
import { explainCold } from './explain-cold.ts';
import { formatTime, isAfter, lossesOf, type Contents } from './model/contents.ts';
import { isArchiveName, numberOf } from './model/names.ts';
import { damaged, inHistory, type Moment } from './model/plan-restore.ts';
import { Catalog } from './read/catalog.ts';
import { replayMoment } from './read/replay.ts';
import { findChanges, type Change, type Search } from './read/search.ts';
import { archiveStoreOf, runTask } from './real-store.ts';
import { choosePlace, findContinuation } from './successor-places.ts';

export interface ArchiveSource extends StateSource {
  /** The state itself, which must not change while `parts` is being read. */
  readonly stateMachine: KvStateMachine;
  readonly history: number;
  /** The time of the state's last entry. */
  readonly timeMs: number;
  /** For the state of a time, whether the archiver's clock has confirmed the leader's. */
  readonly isTimeConfirmed: boolean | undefined;
  /** What the user must know about the archive's files. */
  readonly warnings: readonly string[];
}

/** Whether the path is a directory with a file of an archive. */
export function isArchive(path: string): boolean {
  try {
    return readdirSync(path).some(isArchiveName);
  } catch {
    return false;
  }
}

/**
 * Opens the archive at the location, or that of a restored cluster which continues it. `clusterId`
 * must choose if there are several (Y37). Throws OMNIKV_USAGE if it does not, OMNIKV_DATA_MISSING
 * for a place that is no archive, OMNIKV_KEY_FILE or OMNIKV_IO.
 */
export async function openCatalog(
  location: string,
  key?: ReadingKey,
  clusterId?: string,
): Promise<Catalog> {
  // The predecessor's objects may need a retired identity, or may have expired with the pointer.
  const below = clusterId === undefined ? undefined : await findContinuation(location, clusterId);
  if (below !== undefined) return await openPlace(below, key);
  const catalog = await openPlace(location, key);
  const place = await choosePlace(catalog, clusterId);
  return place === undefined ? catalog : await openPlace(place, key);
}

async function openPlace(location: string, key: ReadingKey | undefined): Promise<Catalog> {
  const store = withKey(await openStore(location), key);
  const catalog = new Catalog(archiveStoreOf(store));
  await runTask(catalog.open());
  if (catalog.names.some(isArchiveName)) return catalog;
  const isBucket = store.kind === 'bucket';
  if (!isBucket && !existsSync(store.location)) {
    throw new OmnikvError('OMNIKV_DATA_MISSING', `${store.location} does not exist`, {
      suggestions: ['Check the name, and that its disk is mounted.'],
    });
  }
  const what = isBucket ? 'neither a file nor an archive' : 'a directory, but not an archive';
  throw new OmnikvError('OMNIKV_DATA_MISSING', `${store.location} is ${what}`, {
    suggestions: (isBucket ? undefined : adviceForDirectory(store.location)) ?? [
      'Name a backup file, or a location that omnikv backup --follow has written.',
    ],
  });
}

/** The state is held in memory. Throws OMNIKV_NOT_ARCHIVED, OMNIKV_CORRUPT_DATA or OMNIKV_IO. */
export async function archiveSource(
  catalog: Catalog,
  moment: Moment,
  signal?: AbortSignal,
): Promise<ArchiveSource> {
  const gapTime = timeOfOpenGap(inHistory(catalog.contents, moment.history));
  const { stateMachine, loggedBytes, timeMs, history, isTimeConfirmed } = await runTask(
    replayMoment(catalog, moment),
    signal,
  ).catch((error: unknown) => explainCold(error, catalog, [moment]));
  const { warnings } = catalog;
  if (moment.kind === 'latest' && gapTime !== undefined) warnings.push(describeOpenGap(gapTime));
  const source = memorySource(stateMachine, { clusterId: catalog.clusterId!, loggedBytes });
  return { ...source, stateMachine, history: numberOf(history), timeMs, isTimeConfirmed, warnings };
}

/**
 * Returns a sentence about each loss that the listing shows. With `readsAll`, it also verifies every
 * object, and requires that the latest state can be restored.
 */
export async function checkArchive(catalog: Catalog, readsAll: boolean): Promise<string[]> {
  if (!readsAll) return lossesOf(catalog.contents);
  const problems = await runTask(catalog.check());
  if (problems.length > 0) return problems;
  const { ranges, location } = catalog.contents;
  if (ranges.length === 0) return [`${location} has no complete snapshot yet`];
  const gapTime = timeOfOpenGap(catalog.contents);
  return gapTime === undefined ? [] : [describeOpenGap(gapTime)];
}

export async function searchArchive(
  catalog: Catalog,
  search: Search,
  onChange: (change: Change) => void,
): Promise<void> {
  await runTask(findChanges(catalog, search, onChange));
}

export interface LatestUsers {
  readonly authority: AccessState['authority'];
  readonly users: readonly StoredUser[];
  readonly grants: readonly Grant[];
  /** Says if the archive shows that the cluster went on after that state. */
  readonly warnings: readonly string[];
}

/**
 * The users and credentials of the archive's latest state, so that going back revives none (D40).
 * `selected` is the moment that the caller reads next, so that one thaw is enough for both.
 */
export async function latestUsers(
  catalog: Catalog,
  selected: Moment,
  flag: '--keep-users' | '--keep-clients' = '--keep-users',
): Promise<LatestUsers> {
  const { stateMachine } = await runTask(replayMoment(catalog, { kind: 'latest' })).catch(
    (error: unknown) => {
      if (errorIdOf(error) !== 'OMNIKV_CORRUPT_DATA')
        return explainCold(error, catalog, [{ kind: 'latest' }, selected]);
      // The usual advice is to select an earlier state, which the user has already done.
      throw damaged(`${flag} needs the latest state: ${reasonOf(error)}`, [
        flag === '--keep-users'
          ? 'Omit --keep-users, and create the users again with access password --password-file.'
          : 'Omit --keep-clients, and invite the clients again.',
      ]);
    },
  );
  const { users = [], grants, authority } = stateMachine.access;
  const gapTime = timeOfOpenGap(catalog.contents);
  if (gapTime === undefined) return { users, grants, authority, warnings: [] };
  const reason = `the users are those of ${gapTime}, because no snapshot follows the gap there`;
  return {
    users,
    grants,
    authority,
    warnings: [`${reason}; any that were revoked since then must be revoked again`],
  };
}

/** When the last range ends, if the log continues after a gap without a snapshot. */
function timeOfOpenGap({ ranges, logs }: Contents): string | undefined {
  const last = ranges.at(-1);
  return last && logs.some((log) => isAfter(log, last)) ? formatTime(last.toMs) : undefined;
}

function describeOpenGap(time: string): string {
  return `the writes after ${time} are left out: no snapshot follows the gap there`;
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
