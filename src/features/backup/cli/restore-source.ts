/** Opens the state that `restore` is to use: a backup, an archive, or the newest of several sources. */

import { advice, again } from '../../../core/base/advice/index.ts';
import { errorIdOf, OmnikvError } from '../../../core/base/errors.ts';
import { printable } from '../../../core/base/text.ts';
import type { AccessState, Grant, StoredUser } from '../../../core/store/kv/model/access.ts';
import {
  archiveSource,
  findNewestSource,
  formatTime,
  isArchive,
  latestUsers,
  openCatalog,
  type ArchiveSource,
  type Catalog,
  type Moment,
  type SourceEnd,
} from '../archive/index.ts';
import {
  backupSource,
  grantsOf,
  nodeSource,
  readNodes,
  sourceOfNode,
  usersOf,
  type NodeSource,
  type StateSource,
} from '../snapshots/index.ts';
import { nodeDataIn } from '../../../core/files/index.ts';
import type { ReadingKey } from '../object-store/index.ts';
import { usageError } from '../../../cli/base/to-omnikv-error.ts';
import type { JsonObject, Output } from '../../../cli/terminal/output.ts';

export interface RestoreSources {
  readonly file: string | undefined;
  /** The data directories of stopped nodes. */
  readonly from: readonly string[] | undefined;
  /** Set if `file` is an archive. */
  readonly moment: Moment | undefined;
  readonly key: ReadingKey | undefined;
  /** Selects one of the archives at `file`. */
  readonly clusterId?: string | undefined;
  /** Accepts `from` alone, although the cluster has an archive. */
  readonly skipsArchive?: boolean | undefined;
  readonly keepsUsers: boolean;
  readonly keepsClients?: boolean;
  readonly keepsAuthority?: boolean;
}

export interface RestoreSource {
  readonly source: StateSource;
  /** The users to name or keep. */
  readonly users: readonly StoredUser[];
  /** The credentials to name or keep. */
  readonly grants: readonly Grant[];
  /** What the archive's latest state says about authorities, if an earlier state is restored. */
  readonly latestAuthority?: AccessState['authority'];
  /** The same source, if it is a node. */
  readonly node?: NodeSource;
  /** The same source, if it is an archive. */
  readonly archived?: ArchiveSource;
  /** Empty unless nodes were compared with an archive. */
  readonly ends: readonly SourceEnd[];
}

/** Changes nothing, so the notes about the sources appear before the restore begins. */
export async function openRestoreSource(
  { file, from, moment, key, clusterId, skipsArchive, ...kept }: RestoreSources,
  output: Output,
): Promise<RestoreSource> {
  if (file === undefined) {
    const node = await nodeSource(...from!);
    if (node.archive !== undefined && skipsArchive !== true) throw omittedArchive(node.archive);
    return { source: node, users: usersOf(node), grants: grantsOf(node), node, ends: [] };
  }
  rejectNodeData(file);
  if (moment === undefined) {
    if (from !== undefined)
      throw usageError(
        'restore',
        `--from can be compared only with an archive, and ${file} is not one`,
      );
    const source = await backupSource(file, key);
    return { source, users: usersOf(source), grants: grantsOf(source), ends: [] };
  }
  const catalog = await openCatalog(file, key, clusterId);
  if (from === undefined) return { ...(await readArchive(catalog, moment, kept)), ends: [] };
  const nodes = await readNodes(from);
  const { ends, survivor } = await findNewestSource(catalog, nodes);
  for (const end of ends) output.note(describeEnd(end));
  output.note(`${survivor?.path ?? catalog.store.location} has the newest data`);
  if (survivor === undefined) return { ...(await readArchive(catalog, moment, kept)), ends };
  const node = await sourceOfNode(survivor, nodes);
  return { source: node, users: usersOf(node), grants: grantsOf(node), node, ends };
}

function rejectNodeData(file: string): void {
  const owner = /^(.*\bnode\d+)\/(?:IDENTITY|log(?:\/.*)?)$/.exec(file)?.[1];
  const from = nodeDataIn(owner ?? file);
  if (from === undefined || isArchive(file)) return;
  throw new OmnikvError(
    'OMNIKV_DATA_MISSING',
    `${file} belongs to a node, and is neither a backup nor an archive`,
    {
      suggestions: [
        advice`to create a cluster from the data of stopped nodes: ${again({}, { args: [], add: { from } })}`,
      ],
    },
  );
}

async function readArchive(
  catalog: Catalog,
  moment: Moment,
  {
    keepsUsers,
    keepsClients = false,
    keepsAuthority = false,
  }: Pick<RestoreSources, 'keepsUsers' | 'keepsClients' | 'keepsAuthority'>,
) {
  const isLatest = moment.kind === 'latest' && moment.history === undefined;
  // The latest state is read first, so that only one state is in memory at a time.
  const flag = keepsUsers ? '--keep-users' : '--keep-clients';
  const latest =
    (keepsUsers || keepsClients) && !isLatest
      ? await latestUsers(catalog, moment, flag)
      : undefined;
  const later =
    keepsAuthority && !isLatest ? (latest ?? (await latestAuthority(catalog, moment))) : undefined;
  const source = await archiveSource(catalog, moment);
  const warnings = [...source.warnings, ...((latest ?? later)?.warnings ?? [])];
  const archived = { ...source, warnings };
  const users = latest?.users ?? usersOf(source);
  const grants = latest?.grants ?? grantsOf(source);
  return { source: archived, users, grants, archived, latestAuthority: later?.authority };
}

/** An earlier moment may be selected because the end is damaged, which must not prevent the restore. */
async function latestAuthority(catalog: Catalog, selected: Moment) {
  try {
    return { authority: (await latestUsers(catalog, selected)).authority, warnings: [] };
  } catch (error) {
    if (errorIdOf(error) !== 'OMNIKV_CORRUPT_DATA') throw error;
    const doubt =
      'the end of the archive is damaged, so a later rotation may have retired the kept authority';
    return { authority: undefined, warnings: [doubt] };
  }
}

/** The user may want the newest data or exactly the older one, so neither is chosen for them. */
function omittedArchive({ locations }: NonNullable<NodeSource['archive']>): OmnikvError {
  const paths = locations.map(({ path }) => path);
  const subject = paths.length > 1 ? 'archives' : 'an archive';
  const named = paths.length === 0 ? subject : `${subject} in ${printable(paths.join(' and '))}`;
  const message = `the cluster has ${named}, which may have later writes; nothing was restored`;
  return new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: [
      advice`To take the newer of the two: ${again({}, { args: [paths[0] ?? 'ARCHIVE'] })}`,
      advice`To take only the data of the nodes: ${again({ 'skip-archive': true })}`,
    ],
  });
}

function describeEnd({ path, endIdx, timeMs, isCompared }: SourceEnd): string {
  const time = timeMs === undefined ? 'an unknown time' : formatTime(timeMs);
  const caveat =
    '; no entry is still in both its log and the archive, so they could not be compared';
  return `${path} ends at index ${endIdx}, at ${time}${isCompared ? '' : caveat}`;
}

export function sourceEndToJson({ path, endIdx, timeMs, isCompared }: SourceEnd): JsonObject {
  return { path, endIdx, time: timeMs === undefined ? null : formatTime(timeMs), isCompared };
}
