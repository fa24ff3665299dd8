/** What `backup --follow`, `entries`, `restore` and `export` say about an archive. */

import {
  checkArchive,
  describeRange,
  findKeyChanges,
  formatTime,
  missingFiles,
  rangeOf,
  type ArchiveEvent,
  type ArchiveSource,
  type Catalog,
} from '../../core/tools/archive/index.js';
import { OmnikvError } from '../../core/base/errors.js';
import { formatBytes, printable } from '../../core/base/text.js';
import { counted } from '../terminal/counted.js';
import { quoteForMessage, type JsonObject, type Output } from '../terminal/output.js';

/** Prints one line for the journal of a process that runs for months. */
export function renderArchiveEvent(output: Output, event: ArchiveEvent): void {
  const time = formatTime(Date.now());
  const message = describeEvent(event);
  output.streamItem({ time, ...event, message });
  if (event.kind === 'current' || event.kind === 'snapshot') output.line(`${time} ${message}`);
  // `Output.warn` shows only the first few warnings.
  else output.stderr.write(`${time} warning: ${printable(message)}\n`);
}

function describeEvent(event: ArchiveEvent): string {
  switch (event.kind) {
    case 'current':
      return `the archive is up to date at index ${event.idx}, and follows the log`;
    case 'snapshot':
      return `stored a snapshot of ${formatBytes(event.sizeBytes)} at index ${event.idx}`;
    case 'gap':
      return (
        `the archive has a gap after ${formatTime(event.sinceMs)}, from index ${event.fromIdx} to ` +
        `${event.toIdx}: the cluster no longer has those entries. It continues from a new snapshot`
      );
    case 'problem':
      return event.message;
  }
}

/** Says which state was selected, and returns the fields for the command's JSON result. */
export function noteMoment(output: Output, source: ArchiveSource): JsonObject {
  const { snapshotIdx: beforeIdx, warnings } = source;
  const lastTime = formatTime(source.timeMs);
  for (const warning of warnings) output.warn(warning);
  output.note(`the state before index ${beforeIdx}, whose last entry is of ${lastTime}`);
  return { archive: { beforeIdx, lastTime, warnings } };
}

/** The error is undefined unless a file is missing, or `readsAll` has found a damaged one. */
export async function renderRanges(output: Output, catalog: Catalog, readsAll: boolean) {
  const { directory, clusterId = null, snapshots, segments, ranges, warnings } = catalog;
  const sizeBytes = [...snapshots, ...segments].reduce(
    (sum, file) => sum + (file.sizeBytes ?? 0),
    0,
  );
  const files = `${counted(snapshots.length, 'snapshot')}, ${counted(segments.length, 'log file')}`;
  output.line(`the archive of cluster ${clusterId}: ${files}, ${formatBytes(sizeBytes)}`);
  for (const [at, range] of ranges.entries()) {
    if (at > 0) output.line('  a gap');
    output.line(`  ${describeRange(range)}`);
  }
  if (ranges.length === 0) output.line('  no state can be restored');
  const problems = readsAll ? await checkArchive(catalog) : missingFiles(catalog);
  for (const warning of warnings) if (!problems.includes(warning)) output.warn(warning);
  if (readsAll && problems.length + warnings.length === 0) output.line('every file is intact');
  const error =
    problems.length === 0
      ? undefined
      : new OmnikvError('OMNIKV_CORRUPT_DATA', problems.join('; '), {
          suggestions: [
            'Fetch those files from another copy. A restore that needs one of them fails.',
          ],
        });
  const listed = ranges.map(({ fromIdx, toIdx, fromMs, toMs }) => {
    return { from: formatTime(fromMs), to: formatTime(toMs), fromIdx, toIdx };
  });
  return { answer: { directory, clusterId, sizeBytes, ranges: listed, warnings, problems }, error };
}

export async function renderKeyChanges(
  output: Output,
  catalog: Catalog,
  search: { readonly key: string; readonly fromIdx: number; readonly toIdx: number },
): Promise<JsonObject> {
  // A lost file must not make the last changes look as if they had not happened.
  if (search.toIdx > (catalog.ranges.at(-1)?.toIdx ?? -1)) rangeOf(catalog, { kind: 'latest' });
  for (const warning of [...catalog.warnings, ...missingFiles(catalog)]) output.warn(warning);
  const changes: JsonObject[] = [];
  let count = 0;
  await findKeyChanges(catalog, {
    ...search,
    onChange: ({ index, timeMs, db, change }) => {
      const time = formatTime(timeMs);
      count += 1;
      if (output.isJson) changes.push({ time, index, db, change });
      else output.line(`${time}  index ${index}  db ${db}  ${change}`);
    },
  });
  if (catalog.ranges.length > 1) output.note('the archive has gaps, whose changes are unknown');
  if (count === 0) output.note(`no archived entry changed ${quoteForMessage(search.key)}`);
  return { key: search.key, changes };
}
