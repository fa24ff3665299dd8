/** What a rescue concludes from the reports of an archiver on another host. */

import { fileURLToPath } from 'node:url';

import { historiesOf } from '../../../../src/features/backup/archive/model/contents.ts';
import { ArchiveWatch } from '../../../../src/features/backup/rescue/archive-watch.ts';
import { ArchiverReports } from '../../../../src/features/backup/rescue/archiver-reports.ts';
import { planRescue } from '../../../../src/features/backup/rescue/plan.ts';
import { SILENCE_MS, surveyOf } from './surveys.ts';

export const REMOTE = { host: 'another-host', path: '/backups', isEncrypted: false };
const COPY = fileURLToPath(new URL('../../../fixtures/archive-3', import.meta.url));

/** The node's status at a time since the command began. */
type Archiver = (nowMs: number) => { ageMs: number; reportAgeMs: number; error: string | null };

/** Polls once a second, beside members that have long been silent. Returns the decision and its second. */
export function decideBeside(archiver: Archiver): string {
  let nowMs = 0;
  const reports = new ArchiverReports(() => nowMs);
  for (; nowMs < 100_000; nowMs += 1_000) {
    const report = { ...archiver(nowMs), windowStartMs: 0, gapCount: 0, isArchiverOlder: false };
    const archives = [{ ...report, id: 'ab', location: REMOTE }];
    reports.noteStatus({ ...report, isInherited: false, keptBytes: 0, archives });
    const survey = surveyOf('*running silent silent', { archives: reports.facts });
    const { kind } = planRescue(survey, SILENCE_MS);
    if (kind !== 'wait') return `${kind} ${nowMs / 1_000}`;
  }
  return 'undecided';
}

/** Names a copy that lacks this many of the reported entries. Returns the problems of unreadable sources. */
export async function problemsOfCopy(
  missingCount: number,
  isSameArchive = true,
): Promise<string[]> {
  const watch = new ArchiveWatch({ key: undefined, clusterId: undefined, ignored: [] });
  await watch.open(COPY);
  const { contents } = watch.newest!;
  const keepFromIdx = contents.ranges.at(-1)!.toIdx - 1 + missingCount;
  const histories = isSameArchive ? historiesOf(contents) : ['another'];
  await watch.poll([{ id: 'ab', location: REMOTE, keepFromIdx, histories }]);
  return watch.unreadable.map(({ problem }) => problem);
}
