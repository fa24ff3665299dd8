/** The table and the JSON of `omnikv queues`. */

import type { Queue, QueuePart, QueueReading } from '../../core/tools/survey/index.js';
import { bytesToJson, keyToLine } from './database-reads.js';
import { renderTable, type JsonObject } from '../terminal/output.js';

export interface QueueReport extends QueueReading {
  /** The queues as they were `durationMs` before. */
  readonly earlier: readonly Queue[];
  readonly durationMs: number;
}

const SHOWN_PARTS = 12;

export function renderQueues(report: QueueReport): string[] {
  if (report.queues.length === 0) return ['no queues found'];
  const rows = report.queues.map((queue) => {
    const { db, name, waitingCount, parts } = queue;
    const shown = parts.slice(0, SHOWN_PARTS).map((part) => {
      const rate = rateOf(report, queue, part);
      return `${keyToLine({ key: part.name })} ${part.count}${rate ? ` (${rateText(rate)})` : ''}`;
    });
    if (parts.length > shown.length) shown.push(`and ${parts.length - shown.length} more`);
    const trend = rateText(rateOf(report, queue));
    return [keyToLine({ key: name }), String(db), String(waitingCount), trend, shown.join(', ')];
  });
  return renderTable([['QUEUE', 'DB', 'WAITING', 'TREND', 'PARTS'], ...rows]);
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
