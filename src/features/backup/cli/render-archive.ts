/** What `backup --follow`, `entries`, `restore` and `export` say about an archive. */

import { advice, again } from '../../../core/base/advice/index.ts';
import {
  checkArchive,
  countParts,
  describeRange,
  formatTime,
  numberOf,
  objectsOf,
  searchArchive,
  sizeOf,
  type ArchiveEvent,
  type ArchiveSource,
  type Catalog,
  type GapCause,
  type Search,
} from '../archive/index.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { formatBytes, printable } from '../../../core/base/text.ts';
import { counted } from '../../../cli/terminal/counted.ts';
import { quoteForMessage, type JsonObject, type Output } from '../../../cli/terminal/output.ts';

const GAP_CAUSES: Readonly<Record<GapCause, string>> = {
  compacted: 'the cluster no longer has the entries that follow',
  differs: "the cluster's log differs from the archived one, as on an older copy of its disks",
  incomparable: "its last entries cannot be compared with the cluster's",
  damaged: 'its latest state could not be restored',
  full: 'the store had no space for the entries that follow',
};

/** Prints one line for the journal of a process that runs for months. */
export function renderArchiveEvent(output: Output, event: ArchiveEvent): void {
  const time = formatTime(Date.now());
  const message = describeEvent(event);
  output.streamItem({ time, ...event, message });
  if (event.kind !== 'gap' && event.kind !== 'problem') output.line(`${time} ${message}`);
  // `Output.warn` shows only the first few warnings.
  else output.stderr.write(`${time} warning: ${printable(message)}\n`);
}

function describeEvent(event: ArchiveEvent): string {
  switch (event.kind) {
    case 'current':
      return `the archive is up to date at index ${event.idx}, and follows the log`;
    case 'snapshot':
      return `stored a snapshot of ${formatBytes(event.sizeBytes)} at index ${event.idx}`;
    case 'keyAdded':
      return (
        `the identity ${event.added.join(' and ')} restores the moments from ${formatTime(event.sinceMs)} on. ` +
        `Keep the old identity until the earlier objects are gone, which --keep allows from ${formatTime(event.untilMs)}`
      );
    case 'keysEqual':
      return 'each identity in the key file restores the whole archive, so an old one can be removed';
    case 'gap':
      return (
        `the archive has a gap after ${formatTime(event.sinceMs)}, from index ${event.fromIdx} to ` +
        `${event.toIdx}: ${GAP_CAUSES[event.cause]}. It continues from a new snapshot, as timeline ${event.history}`
      );
    case 'continued':
      return `this cluster was restored, so its archive continues in ${printable(event.location)}`;
    case 'problem':
      return event.message;
  }
}

/** Says which state was selected, and returns the fields for the command's JSON result. */
export function noteMoment(
  output: Output,
  source: ArchiveSource,
  { isKnown } = { isKnown: false },
): JsonObject {
  const { snapshotIdx: beforeIdx, history, isTimeConfirmed, warnings } = source;
  const place = `index ${beforeIdx}${history > 1 ? ` of timeline ${history}` : ''}`;
  const lastTime = formatTime(source.timeMs);
  for (const warning of warnings) output.warn(warning);
  if (!isKnown)
    output.note(`using the keys as they were at ${lastTime}, before ${place} of the log`);
  if (isTimeConfirmed === undefined) return { archive: { beforeIdx, history, lastTime, warnings } };
  if (!isTimeConfirmed) output.note("the leader's clock alone has placed that time");
  return { archive: { beforeIdx, history, lastTime, isTimeConfirmed, warnings } };
}

/** The error is undefined unless a file is missing, or `readsAll` has found another problem. */
export async function renderRanges(output: Output, catalog: Catalog, readsAll: boolean) {
  const problems = await checkArchive(catalog, readsAll);
  const { contents, clusterId = null, warnings } = catalog;
  const { location: directory, snapshots, logs, ranges } = contents;
  const sizeBytes = sizeOf(objectsOf(contents));
  const files = `${counted(snapshots.length, 'snapshot')}, ${counted(countParts(logs), 'log file')}`;
  output.line(`the archive of cluster ${clusterId}: ${files}, ${formatBytes(sizeBytes)}`);
  for (const [at, range] of ranges.entries()) {
    if (at > 0) output.line('  a gap');
    output.line(`  ${describeRange(range, contents)}`);
  }
  if (ranges.length === 0) output.line('  no state can be restored');
  for (const warning of warnings) if (!problems.includes(warning)) output.warn(warning);
  if (readsAll && problems.length + warnings.length === 0) output.line('every file is intact');
  const error =
    problems.length === 0
      ? undefined
      : new OmnikvError('OMNIKV_CORRUPT_DATA', problems.join('; '), {
          suggestions: [
            'Fetch missing or damaged files from another copy. A restore that needs one of them fails.',
            'Start the archiver again. It adds a snapshot if the latest state needs one, or says why it cannot.',
          ],
        });
  const listed = ranges.map(({ history, fromIdx, toIdx, fromMs, toMs }) => {
    return {
      from: formatTime(fromMs),
      to: formatTime(toMs),
      fromIdx,
      toIdx,
      history: numberOf(history),
    };
  });
  return { answer: { directory, clusterId, sizeBytes, ranges: listed, warnings, problems }, error };
}

export async function renderChanges(
  output: Output,
  catalog: Catalog,
  search: Search,
): Promise<JsonObject> {
  const { key } = search;
  const { ranges } = catalog.contents;
  const hasHistories = ranges[0]?.history !== ranges.at(-1)?.history;
  const losses = await checkArchive(catalog, false);
  for (const warning of new Set([...catalog.warnings, ...losses])) output.warn(warning);
  const changes: JsonObject[] = [];
  let count = 0;
  await searchArchive(
    catalog,
    search,
    ({ history, index, timeMs, db, change, user, credential }) => {
      const time = formatTime(timeMs);
      const suffix = hasHistories ? `  timeline ${history}` : '';
      count += 1;
      if (output.isJson)
        changes.push({
          time,
          index,
          db,
          change,
          history,
          ...(user && { user }),
          ...(credential && { credential }),
        });
      else output.line(`${time}  index ${index}  db ${db}  ${change}${suffix}`);
    },
  );
  if (ranges.length > 1) output.note('the archive has gaps, whose changes are unknown');
  const what = key === undefined ? 'flushed a database' : `changed ${quoteForMessage(key)}`;
  if (count === 0) output.note(`no archived entry ${what}`);
  // An archiver stores a write some seconds late, so the search may have missed what has just happened.
  const last = ranges.at(-1);
  const end = last === undefined ? null : { time: formatTime(last.toMs), index: last.toIdx };
  if (end !== null)
    output.note(
      `the archive ends at ${end.time}, before index ${end.index}; it lacks later writes`,
    );
  if (key === undefined)
    output.note(
      advice`to wait for the latest flush, and take it back: ${again({ flushes: false, check: false, from: false, to: false }, { name: 'undo' })}`,
    );
  return key === undefined ? { changes, end } : { key, changes, end };
}
