/** The table and the JSON of `omnikv queues`. */

import { formatDuration, printableLine } from '../../../core/base/text.ts';
import type { Queue, QueuePart, QueueReading } from '../survey/index.ts';
import { bytesToJson, keyToLine } from '../../redis/cli/database-reads.ts';
import { renderTable, type JsonObject } from '../../../cli/terminal/output.ts';

export interface QueueReport extends QueueReading {
  /** The queues as they were `durationMs` before. */
  readonly earlier: readonly Queue[];
  readonly halfway: readonly Queue[];
  readonly durationMs: number;
}

const SHOWN_PARTS = 12;
/** A smaller change within half a second may be a few jobs that are passing through. */
const MIN_STEP = 5;
const HEADINGS = 'QUEUE DB KIND WAITING OVERDUE RUNNING FAILED OLDEST TREND PARTS'.split(' ');

export function renderQueues(report: QueueReport, showsBookkeeping = false): string[] {
  if (report.queues.length === 0) return ['no queues found'];
  const rows = report.queues.map((queue) => {
    const { stalledCount, recentFailureCount, oldestAgeMs } = queue;
    const parts = queue.parts.filter(({ state }) => showsBookkeeping || state !== 'bookkeeping');
    const shown = parts.slice(0, SHOWN_PARTS).map((part) => {
      const trend = trendOf(report, queue, part);
      return `${keyToLine({ key: part.name })} ${part.count}${trend ? ` (${trend})` : ''}`;
    });
    if (parts.length > shown.length) shown.push(`and ${parts.length - shown.length} more`);
    return [
      keyToLine({ key: queue.name }),
      String(queue.db),
      queue.isPaused === true ? `${queue.kind}, paused` : queue.kind,
      String(queue.waitingCount),
      String(queue.overdueCount ?? '-'),
      `${queue.runningCount ?? '-'}${stalledCount ? ` (${stalledCount} stalled)` : ''}`,
      `${queue.failedCount ?? '-'}${recentFailureCount ? ` (+${recentFailureCount}/min)` : ''}`,
      oldestAgeMs === null ? '-' : formatDuration(oldestAgeMs),
      trendOf(report, queue) ?? '-',
      shown.join(', '),
    ];
  });
  const causes = report.queues.flatMap(causesOf);
  return [...renderTable([HEADINGS, ...rows]), ...(causes.length > 0 ? ['', ...causes] : [])];
}

function causesOf({ name, db, stalledCount, commonestFailure }: Queue): string[] {
  const causes: string[] = [];
  if (stalledCount)
    causes.push('no worker holds its stalled jobs; check that one is running and is not blocked');
  if (commonestFailure !== null) {
    const { reason, count, sampledCount } = commonestFailure;
    const share =
      sampledCount === 1 ? 'the last failure' : `${count} of the last ${sampledCount} failures`;
    causes.push(`${share}: ${printableLine(reason)}`);
  }
  const queue = `${keyToLine({ key: name })}${db > 0 ? ` of database ${db}` : ''}`;
  return causes.map((cause) => `in ${queue}, ${cause}`);
}

export function queuesToJson(report: QueueReport): JsonObject {
  const queues = report.queues.map((queue) => ({
    ...queue,
    name: bytesToJson(queue.name),
    changePerSecond: rateOf(report, queue) ?? null,
    parts: queue.parts.map((part) => ({
      ...part,
      name: bytesToJson(part.name),
      key: bytesToJson(part.key),
      changePerSecond: rateOf(report, queue, part) ?? null,
    })),
  }));
  return { queues, queueCount: report.queueCount, skippedKeyCount: report.skippedKeyCount };
}

/** The change per second of a part or of the waiting work. Undefined if it was measured only once. */
function rateOf({ earlier, durationMs }: QueueReport, queue: Queue, part?: QueuePart) {
  const change = changeSince(earlier, queue, part);
  return change === undefined ? undefined : Math.round((1_000 * change) / durationMs);
}

/**
 * One second cannot show that a queue is steady, and one batch of jobs does not show a rate. A trend needs
 * a clear change in the same direction in both halves of that time.
 */
function trendOf(report: QueueReport, queue: Queue, part?: QueuePart): string | undefined {
  const second = changeSince(report.halfway, queue, part) ?? 0;
  const first = (changeSince(report.earlier, queue, part) ?? second) - second;
  if (Math.min(first, second) < MIN_STEP && Math.max(first, second) > -MIN_STEP) return undefined;
  return `${first > 0 ? '+' : ''}${rateOf(report, queue, part)!}/s`;
}

function changeSince(reading: readonly Queue[], queue: Queue, part?: QueuePart) {
  const old = reading.find(({ db, name }) => db === queue.db && name === queue.name);
  const before = part
    ? old?.parts.find(({ key, name }) => key === part.key && name === part.name)?.count
    : old?.waitingCount;
  return before === undefined ? undefined : (part?.count ?? queue.waitingCount) - before;
}
