/** Finds the archive of `omnikv undo` in the reports that the archivers have sent to the nodes. */

import { hostname } from 'node:os';

import {
  advice,
  again,
  elsewhere,
  omnikv,
  type Advice,
} from '../../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../../core/base/errors.ts';
import { printable } from '../../../../core/base/text.ts';
import type { ArchiveLocation } from '../../../../core/store/wire/node-status.ts';
import { archiveOf } from '../../../../core/admin/status/companion-reports.ts';
import type { NodeStatus } from '../../../../core/store/wire/node-status.ts';
import { collectOverview } from '../../../../core/admin/status/collect-overview.ts';
import { isArchive } from '../../../backup/archive/index.ts';
import { requireAnswer } from '../../../../core/files/index.ts';
import { isBucketUrl } from '../../../backup/object-store/index.ts';
import { ArchivePast, type FoundArchive } from '../../undo/index.ts';
import { keyFlagOf } from '../save-replaced.ts';
import { runStep } from '../../../../cli/terminal/progress.ts';
import { accessOf, type UndoContext } from './undo-context.ts';

/** A running archiver reports several times within this. */
const SILENT_MS = 15_000;
/** A hanging node must not delay an undo that can do without its report. */
const BRIEF_TIMEOUT_MS = 1_000;

/** Returns undefined if the user has named no archive, and the cluster has none. */
export async function openOwnArchive(
  context: UndoContext,
  isOptional: boolean,
): Promise<FoundArchive | undefined> {
  const { archive: named, cluster, flags, archiveKey: key, output } = context;
  const timeoutMs = isOptional || named !== undefined ? BRIEF_TIMEOUT_MS : undefined;
  const archive = await runStep(output, 'asking the nodes', () => askNodes(cluster, timeoutMs));
  const location = named ?? (await locationOf(archive, flags));
  if (location === undefined) return undefined;
  const past = await ArchivePast.open({
    ...accessOf(context),
    location,
    key,
    clusterId: cluster.clusterId,
    namedClusterId: flags.cluster,
    waitMs: flags.wait,
    entriesCommand: (...words) => entriesCommand(location, flags, words),
    warn: (text) => output.warn(text),
  });
  const silences = (archive?.archives ?? []).map(({ reportAgeMs }) => reportAgeMs);
  return { past, isSilent: silences.length > 0 && Math.min(...silences) >= SILENT_MS };
}

/** Returns the archive that the user has named, or else all that the nodes know. None has to be readable. */
export async function archiveLocations({
  archive: named,
  cluster,
}: UndoContext): Promise<string[]> {
  if (named !== undefined) return [named];
  const archive = await askNodes(cluster);
  return (archive?.archives ?? []).flatMap(({ location }) => location?.path ?? []);
}

/** Returns the command that searches the same archive. */
export function entriesCommand(
  location: string,
  flags: UndoContext['flags'],
  words: readonly string[],
): Advice {
  const cluster = flags.cluster === undefined ? [] : ['--cluster', flags.cluster];
  return omnikv`entries ${location} ${cluster} ${words} ${keyFlagOf(flags['key-file'])}`;
}

/** Resolves to undefined if no node says whether the cluster has an archive, and to null if it has none. */
async function askNodes(
  cluster: UndoContext['cluster'],
  timeoutMs?: number,
): Promise<NodeStatus['archive']> {
  const { status } = await collectOverview(cluster, { timeoutMs });
  const isKnown = status.nodes.some((node) => node.status?.archive !== undefined);
  return archiveOf(status) ?? (isKnown ? null : undefined);
}

async function locationOf(
  archive: NodeStatus['archive'],
  flags: UndoContext['flags'],
): Promise<string | undefined> {
  if (archive === undefined) throw unknown('no node says where the archive is');
  if (archive === null || archive.isInherited) return undefined;
  const locations = (archive.archives ?? [])
    .toSorted((a, b) => (a.ageMs ?? Number.MAX_VALUE) - (b.ageMs ?? Number.MAX_VALUE))
    .flatMap((each) => each.location ?? []);
  const accessible = await findAccessible(locations);
  const location = accessible ?? locations.at(0);
  if (location === undefined) throw unknown('no archiver has reported where the archive is');
  const { path, host, isEncrypted } = location;
  if (accessible === undefined) {
    const lacksKey = isEncrypted && flags['key-file'] === undefined;
    const command = again(lacksKey ? { 'key-file': 'FILE' } : {}, { args: [path] });
    const message = printable(
      `the archive is ${path} on ${host}, which this command cannot read; nothing was replaced`,
    );
    const suggestion =
      host === hostname()
        ? advice`Run it as the archiver's user: ${command}`
        : advice`On ${printable(host)}: ${elsewhere(command)}`;
    throw new OmnikvError('OMNIKV_USAGE', message, { suggestions: [suggestion] });
  }
  return path;
}

/** A directory on a shared volume has the same path on other hosts. The undo checks whose archive it is. */
async function findAccessible(
  locations: readonly ArchiveLocation[],
): Promise<ArchiveLocation | undefined> {
  let silence: OmnikvError | undefined;
  for (const location of locations) {
    if (isBucketUrl(location.path)) return location;
    try {
      await requireAnswer(location.path);
      if (isArchive(location.path)) return location;
    } catch (error) {
      if (!(error instanceof OmnikvError)) throw error;
      silence ??= error;
    }
  }
  if (silence !== undefined) throw silence;
  return undefined;
}

function unknown(problem: string): OmnikvError {
  return new OmnikvError('OMNIKV_USAGE', `${problem}; nothing was replaced`, {
    suggestions: [advice`Name its directory or bucket: ${again({}, { args: ['ARCHIVE'] })}`],
  });
}
