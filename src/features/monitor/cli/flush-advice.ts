/** What `omnikv why` advises after a flush. It promises an undo only if the nodes or an archive report that flush. */

import { hostname } from 'node:os';

import { advice, omnikv, renderLines, type Action } from '../../../core/base/advice/index.ts';
import { printable } from '../../../core/base/text.ts';
import type { ClusterExplanation } from '../why/explain-cluster.ts';
import type { Output } from '../../../cli/terminal/output.ts';

interface LoggedFlush {
  readonly atEpochMs: number;
  readonly index?: number;
  readonly isReplacedSince?: true;
}

type Sources = Pick<ClusterExplanation, 'archive' | 'undoableFlush'>;

const TAKE_BACK = 'If that flush was a mistake, take it back';

export function adviseOnFlush(
  output: Output,
  flush: LoggedFlush,
  { archive, undoableFlush }: Sources,
): void {
  const isReplacedSince = flush.isReplacedSince === true;
  const found = archiveWith(flush, archive);
  if (undoableFlush !== undefined && undoableFlush.index === flush.index)
    propose(output, TAKE_BACK, omnikv`undo`);
  else if (found !== undefined) {
    const { path = 'ARCHIVE', host = hostname(), isEncrypted = false } = found.location ?? {};
    const other = host === hostname() ? undefined : host;
    // Only the undo can tell whether a later replacement has undone the flush, or has changed other keys.
    const sentence = isReplacedSince
      ? 'If keys are still missing, check whether that flush has been undone'
      : found.isBehind
        ? 'The archive does not report that flush yet, and may have a gap there. If the flush was a mistake, wait for the archiver to catch up, and then try'
        : TAKE_BACK;
    propose(output, sentence, {
      kind: 'undo',
      path,
      isEncrypted,
      isDryRun: isReplacedSince,
      host: other,
    });
  } else if (undoableFlush !== undefined) {
    // The logged flush may have removed nothing.
    const sentence = `If the flush at ${new Date(undoableFlush.timeMs).toISOString()} was a mistake, take it back`;
    propose(output, sentence, omnikv`undo --before ${undoableFlush.index}`);
  } else if (!isReplacedSince) {
    output.line('');
    output.prose(
      advice`No node and no archive reports the keys from before that flush. To go back to a backup file: ${omnikv`import FILE --replace`}`,
    );
  }
}

/** Returns the most current archive whose last span without a gap began before the flush. */
function archiveWith({ atEpochMs }: LoggedFlush, archive: Sources['archive']) {
  if (archive === null || archive === undefined || archive.isInherited) return undefined;
  const [best] = (archive.archives ?? [archive])
    .map(({ location, windowStartMs, ageMs }) => ({
      location,
      startMs: windowStartMs ?? Infinity,
      ageMs: ageMs ?? Number.MAX_VALUE,
    }))
    .filter(({ startMs }) => startMs <= atEpochMs)
    .sort((a, b) => a.ageMs - b.ageMs);
  return best && { ...best, isBehind: best.ageMs > Date.now() - atEpochMs };
}

function propose(output: Output, sentence: string, action: Action): void {
  const { text, place } = renderLines([action], output.audience)[0]!;
  output.line('');
  output.prose(printable(place === undefined ? `${sentence}:` : `${sentence} ${place}:`));
  output.line(printable(`  ${text}`));
}
