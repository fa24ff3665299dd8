/** Finds the flushes that `omnikv undo` offers, and waits for an archive that lacks them yet. */

import { setTimeout as sleep } from 'node:timers/promises';

import { advice, again, type Advice, type FlagChanges } from '../../../core/base/advice/index.ts';
import { errorIdOf, OmnikvError } from '../../../core/base/errors.ts';
import { REDIS_DATABASES } from '../../../core/store/kv/model/format-constants.ts';
import { decodeCommand } from '../../../core/store/kv/operations/command-codec.ts';
import { readEffects } from '../../../core/store/kv/redis/effect-codec.ts';
import { readLogPages } from './archive-calls.ts';
import type { Client } from '../../../core/client/index.ts';
import type { Range } from './model/contents.ts';
import { numberOf } from './model/names.ts';
import { inHistory, placeOfIndex, rangeAt, type Place } from './model/plan-restore.ts';
import { searchArchive } from './open-archive.ts';
import type { Catalog } from './read/catalog.ts';
import { readEntries } from './read/read-entries.ts';
import type { BegunReplacement, Change } from './read/search.ts';
import { runTask } from './real-store.ts';

export interface Flush extends Pick<
  Change,
  'history' | 'index' | 'timeMs' | 'user' | 'credential'
> {
  /** The databases that had keys before this entry emptied them. */
  readonly databases: readonly number[];
  /** The number and the size of those keys, which only the nodes record. */
  readonly keyCount?: number;
  readonly sizeBytes?: number;
}

/** A flush, a swap or a replacement of one database. */
export interface DatabaseChange extends Change {
  /** Set for a replacement whose beginning is in the part of the archive that was searched. */
  readonly replacement?: BegunReplacement | undefined;
}

export interface RecentFlushes {
  /** Oldest first. The list has every flush of the `NEARBY_MS` before the last one, and may have more. */
  readonly flushes: readonly Flush[];
  /** The flushes of that time, with the last one, which may only repeat the mistake of another. */
  readonly nearby: readonly Flush[];
  /** The changes in the part of the archive that was searched. */
  readonly changes: readonly DatabaseChange[];
  /** Whether that part has a gap, whose flushes are unknown. */
  readonly hasGap: boolean;
}

const NEARBY_MS = 15 * 60_000;
const POLL_MS = 500;

/**
 * Searches backwards, from one snapshot to the next, so that a recent flush is found without reading days
 * of log. With `db`, only the flushes of that database count.
 */
export async function findRecentFlushes(
  catalog: Catalog,
  { history, db }: { readonly history?: number | undefined; readonly db?: number | undefined },
): Promise<RecentFlushes> {
  const { ranges, snapshots } = inHistory(catalog.contents, history);
  const windows = ranges.flatMap((range) => {
    const starts = snapshots.filter(
      (each) =>
        each.history === range.history && each.idx >= range.fromIdx && each.idx <= range.toIdx,
    );
    return starts.map(({ idx, timeMs }, at) => {
      return { range, fromMs: timeMs, fromIdx: idx, toIdx: starts[at + 1]?.idx ?? range.toIdx };
    });
  });
  let found: Found[] = [];
  let flushes: Flush[] = [];
  let hasGap = false;
  for (const { range, fromMs, fromIdx, toIdx } of windows.toReversed()) {
    hasGap ||= range !== ranges.at(-1);
    found = [...(await search(catalog, numberOf(range.history), fromIdx, toIdx)), ...found];
    flushes = flushesOf(changesOf(found)).filter(
      (each) => db === undefined || each.databases.includes(db),
    );
    if (flushes.length > 0 && fromMs < flushes.at(-1)!.timeMs - NEARBY_MS) break;
  }
  return { flushes, nearby: nearbyOf(flushes), changes: changesOf(found), hasGap };
}

/** The last flush, and those that shortly precede it. */
export function nearbyOf(flushes: readonly Flush[]): Flush[] {
  return flushes.filter(({ timeMs }) => timeMs >= flushes.at(-1)!.timeMs - NEARBY_MS);
}

/** Passes on every entry from the place up to `toIdx`, or throws. */
export function readArchivedEntries(
  catalog: Catalog,
  from: Place,
  toIdx: number,
  onEntry: (entry: Uint8Array, index: number) => void,
): Promise<void> {
  return runTask(readEntries(catalog, from, toIdx, (entry, { idx }) => onEntry(entry, idx)));
}

/** Returns the changes after an entry, oldest first, as far as the archive has them. */
export async function findChangesAfter(
  catalog: Catalog,
  after: Pick<Change, 'history' | 'index'>,
): Promise<DatabaseChange[]> {
  let found: Found[] = [];
  for (const range of catalog.contents.ranges) {
    const history = numberOf(range.history);
    const fromIdx = Math.max(range.fromIdx, history === after.history ? after.index + 1 : 0);
    if (history >= after.history && fromIdx < range.toIdx)
      found = found.concat(await search(catalog, history, fromIdx, range.toIdx));
  }
  return changesOf(found);
}

/** Advises the `import --replace` that has the selection and the moment of the running undo. */
export function importInstead(location: string, changes: FlagChanges = {}): Advice {
  const flags = {
    wait: false,
    'keep-jobs': false,
    'no-keep-jobs': false,
    replace: true,
    ...changes,
  };
  return again(flags, { name: 'import', args: [location] });
}

/** A backup file has only one state, so the undo's moment does not apply to it. */
export function importBackup(path: string): Advice {
  return importInstead(path, {
    at: false,
    clock: false,
    before: false,
    history: false,
    cluster: false,
  });
}

/** Returns undefined if the entry is not a flush. Throws OMNIKV_NOT_ARCHIVED if it is outside the archive or in a gap. */
export async function findFlushAt(
  catalog: Catalog,
  idx: number,
  history: number | undefined,
): Promise<Flush | undefined> {
  const contents = inHistory(catalog.contents, history);
  const place = placeOfIndex(contents, idx);
  const range = rangeAt(contents, place);
  if (range?.toIdx === idx && range !== catalog.contents.ranges.at(-1)) {
    const message = `entry ${idx} is in a gap of the archive, so it is not known which databases it changed`;
    throw new OmnikvError('OMNIKV_NOT_ARCHIVED', message, {
      suggestions: [
        advice`To go back to the state before it, in all databases unless --db selects one: ${importInstead(contents.location)}`,
      ],
    });
  }
  // A large transaction spans several entries, of which a search must see the first.
  const start = contents.snapshots.findLast(
    (each) => each.history === place.history && each.idx <= idx,
  );
  const found = await search(catalog, numberOf(place.history), start?.idx ?? idx, idx + 1);
  return flushesOf(changesOf(found)).find(({ index }) => index === idx);
}

/**
 * Returns the index that an archive must reach to have every flush, swap and replacement among these
 * entries of the cluster (Y33). An entry that the cluster cannot show counts as one of them.
 */
export async function indexAfterLastFlush(
  client: Pick<Client, 'send'>,
  range: { readonly fromIdx: number; readonly toIdx: number },
  signal: AbortSignal,
): Promise<number> {
  let [idx, neededIdx] = [range.fromIdx, range.fromIdx];
  try {
    for await (const entries of readLogPages(
      (request) => client.send(request, { signal }),
      range,
    )) {
      for (const entry of entries) {
        idx += 1;
        if (mayChangeWholeDatabase(entry)) neededIdx = idx;
      }
    }
  } catch (error) {
    if (signal.aborted || errorIdOf(error) === undefined) throw error;
  }
  return idx < range.toIdx ? range.toIdx : neededIdx;
}

/** Lists the archive again until its last range is long enough. Returns false if the time runs out. */
export async function awaitArchive(
  catalog: Catalog,
  isEnough: (last: Range) => boolean,
  { timeoutMs, signal }: { readonly timeoutMs: number; readonly signal: AbortSignal },
): Promise<boolean> {
  const untilMs = performance.now() + timeoutMs;
  for (;;) {
    const last = catalog.contents.ranges.at(-1);
    if (last !== undefined && isEnough(last)) return true;
    if (performance.now() >= untilMs) return false;
    await sleep(POLL_MS, undefined, { signal });
    await runTask(catalog.refresh());
  }
}

type Found = Change | BegunReplacement;

async function search(
  catalog: Catalog,
  history: number,
  fromIdx: number,
  toIdx: number,
): Promise<Found[]> {
  const found: Found[] = [];
  const add = (each: Found): void => void found.push(each);
  await searchArchive(catalog, { key: undefined, history, fromIdx, toIdx, onBegun: add }, add);
  return found;
}

/** Only one replacement runs at a time, so an exchange belongs to the one that has begun last. */
function changesOf(found: readonly Found[]): DatabaseChange[] {
  const changes: DatabaseChange[] = [];
  let replacement: BegunReplacement | undefined;
  for (const each of found) {
    if ('plan' in each) replacement = each;
    else changes.push(each.change === 'replaced' ? { ...each, replacement } : each);
  }
  return changes;
}

/** Joins the databases that one entry has emptied. */
export function flushesOf(changes: readonly Change[]): Flush[] {
  const flushes = new Map<string, Flush>();
  for (const { change, db, ...place } of changes) {
    if (change !== 'flushed') continue;
    const id = `${place.history} ${place.index}`;
    const databases = new Set(flushes.get(id)?.databases).add(db);
    flushes.set(id, { ...place, databases: [...databases].sort((a, b) => a - b) });
  }
  return [...flushes.values()];
}

function mayChangeWholeDatabase(entry: Uint8Array): boolean {
  const decoded = decodeCommand(entry);
  if (!decoded.ok) return true;
  const command = decoded.value;
  if (command.kind !== 'effects') return false;
  // The effects of a large command are in earlier entries, which may precede the range.
  if (command.partBytes !== undefined) return true;
  for (const effect of readEffects(command.effects)) {
    const isWhole = effect.kind === 'clear' || effect.kind === 'swap' || effect.kind === 'exchange';
    if (isWhole && effect.db < REDIS_DATABASES) return true;
  }
  return false;
}
