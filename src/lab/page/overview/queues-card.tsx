/** One row for each queue, with its waiting work and a link to each of its keys. */

import type { JSX } from 'preact';

import { printableLine } from '../../../core/base/text.ts';
import type {
  Change,
  OverviewFigures,
  QueueListing,
  QueueRow,
} from '../../dashboard/key-listing.ts';
import { countdownText, countText } from '../draw/format.ts';
import { filterOfPrefix } from '../keys/filter.ts';
import { Preview } from '../keys/previews.tsx';
import { linkTo } from '../state/address.ts';
import { Chart } from './chart.tsx';

/** A healthy queue changes by this much whenever a job passes through it. */
const PASSING_JOBS = 1;
/** A count must have stayed the same for this long to be called steady. */
const STEADY_MS = 10_000;

export function QueuesCard({ figures }: { figures: OverviewFigures | undefined }): JSX.Element {
  const queues = figures?.queues;
  return (
    <section class="card queues" aria-label="Queues">
      <h2>Queues {queues && <small>{noteOf(queues)}</small>}</h2>
      {queues?.rows.length === 0 && !queues.isSearching && (
        <p class="empty">No queue has been found. An empty queue may have no keys.</p>
      )}
      <ol>{queues?.rows.map(rowOf)}</ol>
    </section>
  );
}

function noteOf({ rows, queueCount, skippedKeyCount, isSearching }: QueueListing): string {
  const notes = [
    isSearching && 'searching…',
    queueCount > rows.length && `${rows.length} of ${countText(queueCount)}`,
    'stalled first, then by waiting, overdue and newly failed jobs',
    skippedKeyCount > 0 && `${countText(skippedKeyCount)} shorter keys with similar names skipped`,
  ];
  return notes.filter((note) => note !== false).join(' · ');
}

function rowOf(row: QueueRow): JSX.Element {
  const { db, name, kind, waitingCount, trend, change, parts, commonestFailure: failure } = row;
  const elements = waitingCount === 1 ? 'element' : 'elements';
  const listing = { view: 'Keys', filter: filterOf(row), listedDb: db } as const;
  return (
    <li key={`${db} ${name.text} ${name.isTruncated ? parts[0]?.key : ''}`}>
      <span>
        <a class="opener" href={linkTo(listing)}>
          <Preview value={name} isQuoted={false} />
        </a>
        <small>{` ${kind}${db > 0 ? `, database ${db}` : ''}`}</small>
      </span>
      <span class="waiting">
        <b>{countText(waitingCount)}</b>{' '}
        <small>{kind === 'unrecognised' ? elements : 'waiting'}</small>
      </span>
      <Chart points={trend} />
      <small class={change.by > PASSING_JOBS ? 'change growing' : 'change'}>
        {changeText(change)}
      </small>
      <p class="parts">
        {warningsOf(row).map((warning) => (
          <span key={warning} class="tag attention">
            {warning}
          </span>
        ))}
        {parts.map((part, at) => (
          <a
            key={at}
            class={part.isWaiting && part.count > 0 ? 'tag backlog' : 'tag'}
            href={linkTo({ ...listing, opened: { db, key: part.key } })}
            title={`${part.type}, ${changeText(part.change)}`}
          >
            <Preview value={part.name} isQuoted={false} /> <b>{countText(part.count)}</b>
            {Math.abs(part.change.by) > PASSING_JOBS && <small> {arrowText(part.change)}</small>}
          </a>
        ))}
        <small>{remarksOf(row).join(' · ')}</small>
        {failure && (
          <small class="failure-reason">{`latest failures (${failure.count} of ${failure.sampledCount}): ${printableLine(failure.reason)}`}</small>
        )}
      </p>
    </li>
  );
}

function warningsOf({
  isPaused,
  stalledCount,
  overdueCount,
  recentFailureCount,
}: QueueRow): string[] {
  const warnings = [
    stalledCount && `${countText(stalledCount)} stalled`,
    isPaused && 'paused',
    overdueCount && `${countText(overdueCount)} overdue`,
    recentFailureCount && `${countText(recentFailureCount)} failed in the last minute`,
  ];
  return warnings.filter((warning) => typeof warning === 'string');
}

function remarksOf({ parts, partCount, runningCount, oldestAgeMs }: QueueRow): string[] {
  const hasRunningPart = parts.some(({ state }) => state === 'running');
  const remarks = [
    partCount > parts.length && `and ${countText(partCount - parts.length)} more`,
    !hasRunningPart && runningCount && `${countText(runningCount)} running`,
    oldestAgeMs !== null && `oldest ${countdownText(oldestAgeMs)}`,
  ];
  return remarks.filter((remark) => typeof remark === 'string');
}

/** The name of a queue is a prefix of its keys, or else a pattern that matches them. */
function filterOf({ name, parts }: QueueRow): string {
  if (name.kind !== 'text') return '';
  const isPattern = name.text.includes('*') && !parts.some(({ key }) => key.includes('*'));
  if (isPattern) return name.text;
  const isParent = parts.every(({ key }) => key[name.sizeBytes] === ':') && !name.isTruncated;
  return filterOfPrefix(isParent ? `${name.text}:` : name.text);
}

function changeText(change: Change): string {
  if (change.by === 0 && change.durationMs < STEADY_MS) return 'measuring…';
  return change.by === 0 ? 'steady' : `${arrowText(change)} in ${countdownText(change.durationMs)}`;
}

function arrowText({ by }: Change): string {
  return `${by > 0 ? '▲' : '▼'} ${countText(Math.abs(by))}`;
}
