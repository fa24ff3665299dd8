/** The table and the JSON of `omnikv queues`. */

import { formatDuration } from '../../core/base/text.js';
import type { Queue, QueuePart, QueueReading } from '../../core/tools/survey/index.js';
import { bytesToJson, keyToLine } from './database-reads.js';
import { renderTable, type JsonObject } from '../terminal/output.js';

export interface QueueReport extends QueueReading {
  /** The queues as they were `durationMs` before. */
  readonly earlier: readonly Queue[];
  readonly durationMs: number;
}

const SHOWN_PARTS = 12;
const HEADINGS = 'QUEUE DB KIND WAITING OVERDUE RUNNING FAILED OLDEST TREND PARTS'.split(' ');

export function renderQueues(report: QueueReport, showsBookkeeping = false): string[] {
  if (report.queues.length === 0) return ['no queues found'];
  const rows = report.queues.map((queue) => {
    const { recentFailureCount, oldestAgeMs } = queue;
    const parts = queue.parts.filter(({ state }) => showsBookkeeping || state !== 'bookkeeping');
    const shown = parts.slice(0, SHOWN_PARTS).map((part) => {
      const rate = rateOf(report, queue, part);
      return `${keyToLine({ key: part.name })} ${part.count}${rate ? ` (${rateText(rate)})` : ''}`;
    });
    if (parts.length > shown.length) shown.push(`and ${parts.length - shown.length} more`);
    return [
      keyToLine({ key: queue.name }),
      String(queue.db),
      queue.isPaused === true ? `${queue.kind}, paused` : queue.kind,
      String(queue.waitingCount),
      String(queue.overdueCount ?? '-'),
      String(queue.runningCount ?? '-'),
      `${queue.failedCount ?? '-'}${recentFailureCount ? ` (+${recentFailureCount}/min)` : ''}`,
      oldestAgeMs === null ? '-' : formatDuration(oldestAgeMs),
      rateText(rateOf(report, queue)),
      shown.join(', '),
    ];
  });
  return renderTable([HEADINGS, ...rows]);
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
  const old = earlier.find(({ db, name }) => db === queue.db && name === queue.name);
  const before = part
    ? old?.parts.find(({ key, name }) => key === part.key && name === part.name)?.count
    : old?.waitingCount;
  if (before === undefined) return undefined;
  const change = (part?.count ?? queue.waitingCount) - before;
  return Math.round((1_000 * change) / durationMs);
}

function rateText(rate: number | undefined): string {
  if (rate === undefined) return '-';
  return rate === 0 ? 'steady' : `${rate > 0 ? '+' : ''}${rate}/s`;
}
