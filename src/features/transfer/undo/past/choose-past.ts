/**
 * Decides whether an undo reads the nodes or the archive. The nodes come first, because they are never
 * behind, and need no key and no access to a bucket.
 */

import { errorIdOf, type OmnikvError } from '../../../../core/base/errors.ts';
import type { ArchiveSource, Flush } from '../../../backup/archive/index.ts';
import type { ArchivePast, UndoRequirements } from './archive-past.ts';
import { withoutArchive, type NodesPast } from './nodes-past.ts';
import { LIVE_HISTORY, type PastStates } from './past.ts';

export interface Sources {
  readonly nodes: NodesPast;
  /** Returns undefined if the cluster has no archive. With `isOptional`, the nodes can do without it. */
  readonly openArchive: (isOptional: boolean) => Promise<FoundArchive | undefined>;
  /** Unless it is a `fallback`, an archive that has the flush comes first. One that is `named` must be readable. */
  readonly archiveRole: 'named' | 'preferred' | 'fallback';
  readonly signal: AbortSignal;
  readonly step: <Result>(label: string, work: () => Promise<Result>) => Promise<Result>;
  readonly note: (text: string) => void;
}

export interface FoundArchive {
  readonly past: ArchivePast;
  /** Whether the nodes have not heard from the archiver lately. */
  readonly isSilent: boolean;
}

/** An archiver with the default interval stores a flush within this time. */
const BRIEF_WAIT_MS = 8_000;

export async function choosePast(need: UndoRequirements, sources: Sources): Promise<PastStates> {
  const { nodes, archiveRole, step } = sources;
  const { kind, history = LIVE_HISTORY } = need.moment;
  if (kind === 'at' || history !== LIVE_HISTORY) {
    const flag = kind === 'at' ? '--at' : '--history';
    return await archiveOr(withoutArchive(`${flag} needs one`), need, sources);
  }
  try {
    await step('asking the nodes', () => nodes.catchUp());
  } catch (error) {
    // A dry run from an archive needs no admin.
    if (errorIdOf(error) !== 'OMNIKV_NOT_ALLOWED') throw error;
    return await archiveOr(error, need, sources);
  }
  nodes.fallBack = (index, error) => archivedState(index, error, sources);
  const wanted = await candidatesIn(nodes, need);
  const kept = wanted.filter((flush) => nodes.lossOf(flush) === undefined);
  const last = kind === 'latest' ? wanted.at(-1) : undefined;
  if (kept.length === 0) {
    const archive = await reachArchive(need, sources);
    // An archive that lacks the last flush would propose an older one (Y33).
    return archive !== undefined && (last === undefined || archive.has(last)) ? archive : nodes;
  }
  if (last !== undefined && nodes.omitsFlushAfter(last, need.db)) {
    // An archive knows the latest flush only if it has no gap after that flush.
    const archive = await tryArchive(need, sources, true);
    const found = await archive?.recentFlushes({ db: need.db });
    const latest = found?.flushes.at(-1);
    return latest !== undefined && archive!.gapAfter(latest) === undefined ? archive! : nodes;
  }
  const hasGap = kept.some((flush) => nodes.gapAfter(flush) !== undefined);
  if (archiveRole === 'fallback' && !hasGap && kept.length === wanted.length) return nodes;
  const archive = await tryArchive(need, sources, hasGap && need.keepsJobs);
  const isAsGood = (flush: Flush): boolean =>
    archive?.has(flush) === true && (hasGap || archive.gapAfter(flush) === undefined);
  if (archive !== undefined && kept.every(isAsGood)) return archive;
  if (archiveRole === 'named')
    sources.note('the archive is behind or incomplete, so the undo reads the nodes');
  return nodes;
}

/** Throws the error if the cluster has no archive. */
async function archiveOr(
  error: unknown,
  need: UndoRequirements,
  sources: Sources,
): Promise<PastStates> {
  const archive = await reachArchive(need, sources);
  if (archive === undefined) throw error;
  return archive;
}

/** Stands in for the nodes' state before an entry. Throws their error if the archive lacks it too. */
async function archivedState(
  index: number,
  error: OmnikvError,
  sources: Sources,
): Promise<ArchiveSource> {
  const history = LIVE_HISTORY;
  const moment = { kind: 'before', idx: index, history } as const;
  const archive = await reachArchive({ moment, keepsJobs: false, hasBegun: true }, sources);
  if (archive?.has({ history, index }) !== true) throw error;
  // If the cluster runs on an older copy of its disks, the archive may have another entry there.
  const isFlush = sources.nodes.records.flushes.some((each) => each.index === index);
  if (isFlush && (await archive.flushAt(index, history)) === undefined) throw error;
  sources.note(`${error.message}, so the undo reads the archive`);
  return await archive.stateAt(moment);
}

/** The flushes that the user may mean. */
async function candidatesIn(
  nodes: NodesPast,
  { moment, db }: UndoRequirements,
): Promise<readonly Flush[]> {
  if (moment.kind !== 'before') return (await nodes.recentFlushes({ db })).nearby;
  return nodes.records.flushes.filter(({ index }) => index === moment.idx);
}

async function reachArchive(
  need: UndoRequirements,
  { openArchive, step, note }: Sources,
): Promise<ArchivePast | undefined> {
  const found = await openArchive(false);
  if (found === undefined) return undefined;
  if (found.isSilent)
    note('the archiver seems to have stopped; if the undo waits for the archive, start it again');
  await step('waiting for the archive', () => found.past.reach(need));
  return found.past;
}

/** Returns undefined if the archive cannot be read or is behind. With `isNeeded`, a running archiver gets the whole wait. */
export async function tryArchive(
  need: UndoRequirements,
  sources: Sources,
  isNeeded: boolean,
): Promise<ArchivePast | undefined> {
  const { openArchive, archiveRole, step, signal } = sources;
  const giveUp = (error: unknown): undefined => {
    if (signal.aborted || errorIdOf(error) === undefined) throw error;
    return undefined;
  };
  const opening = openArchive(true);
  const found = await (archiveRole === 'named' ? opening : opening.catch(giveUp));
  if (found === undefined) return undefined;
  const { past, isSilent } = found;
  const waitMs = isSilent ? 0 : isNeeded ? Infinity : BRIEF_WAIT_MS;
  // The nodes know every later undo, so an archive that takes their place must have those too (Y57).
  const reach = () => past.reach({ ...need, keepsJobs: true }, waitMs).then(() => past, giveUp);
  return await step('waiting for the archive', reach);
}
