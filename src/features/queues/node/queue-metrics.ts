/** The series of the job queues. Each queue counts in one series of a metric, so any sum is right. */

import { textOfBytes } from '../../../core/base/codec/byte-string.ts';
import { MAX_NAMED_QUEUES, QUEUE_STUCK_MS } from '../settings.ts';
import { printable } from '../../../core/base/text.ts';
import { backlogOf } from '../job-queues/index.ts';
import type { Exposition, Labels } from '../../../core/node/server/exposition.ts';
import type { QueueFigures } from './measure-queue.ts';

const MAX_LABEL_LENGTH = 200;

/** No job is in two states. A figure is null if the library does not record it. */
const STATES: Readonly<Record<string, (queue: QueueFigures) => number | null>> = {
  waiting: ({ waitingCount }) => waitingCount,
  active: ({ runningCount, stalledCount }) =>
    runningCount && Math.max(0, runningCount - (stalledCount ?? 0)),
  stalled: ({ stalledCount }) => stalledCount,
  delayed: ({ delayedCount }) => delayedCount,
  failed: ({ failedCount }) => failedCount,
};

/** Stuck queues come first, and then others in trouble. The rest keep their names if possible, so that their series go on. */
export function chooseNamed(
  queues: readonly QueueFigures[],
  earlier: readonly QueueFigures[],
): readonly QueueFigures[] {
  const idOf = ({ db, name }: QueueFigures): string => `${db} ${name}`;
  const named = new Set(earlier.map(idOf));
  const rankOf = (queue: QueueFigures): number => {
    if (queue.isStuck) return 0;
    const troubleMs = Math.max(queue.idleMs, queue.failingMs ?? 0);
    if (troubleMs >= QUEUE_STUCK_MS) return queue.hasHadWorker ? 1 : 2;
    return named.has(idOf(queue)) ? 3 : 4;
  };
  return queues.toSorted((a, b) => rankOf(a) - rankOf(b)).slice(0, MAX_NAMED_QUEUES);
}

export function writeQueueMetrics(
  out: Exposition,
  queues: readonly QueueFigures[],
  named: readonly QueueFigures[],
): void {
  const names = new Map(named.map((queue) => [queue, labelOf(queue)]));
  const groups = new Map<string, QueueFigures[]>();
  for (const queue of queues) {
    const id = `${queue.library} ${queue.db} ${names.get(queue) ?? ''}`;
    if (!groups.get(id)?.push(queue)) groups.set(id, [queue]);
  }
  const each = (valueOf: (group: readonly QueueFigures[]) => number | undefined, more?: Labels) =>
    Array.from(groups.values(), (group) => {
      const [{ library, db }, queue] = [group[0]!, names.get(group[0]!)];
      const labels = { library: library.toLowerCase(), db, ...(queue && { queue }), ...more };
      return [labels, valueOf(group)] as const;
    });
  out.gauge(
    'omnikv_queues',
    'Job queues that the leader has recognised.',
    each((group) => group.length),
  );
  out.gauge(
    'omnikv_queues_stuck',
    'Queues with due jobs whose workers have been gone for five minutes.',
    each((group) => group.filter(({ isStuck }) => isStuck).length),
  );
  out.gauge(
    'omnikv_queue_idle_seconds',
    'How long no due job has been taken from a queue that is not known to be paused, rate-limited or stuck.',
    [true, false].flatMap((hasHadWorker) => {
      const idleMsOf = (queue: QueueFigures): number =>
        queue.hasHadWorker === hasHadWorker && !queue.isStuck ? queue.idleMs : 0;
      return each((group) => longestSeconds(group.map(idleMsOf)), {
        had_worker: String(hasHadWorker),
      });
    }),
  );
  out.gauge(
    'omnikv_queue_failing_seconds',
    'How long jobs have kept failing without a success between them.',
    each((group) => longestSeconds(group.map(({ failingMs }) => failingMs))),
  );
  out.gauge(
    'omnikv_queue_jobs',
    'Jobs in each state that the library records.',
    Object.entries(STATES).flatMap(([state, countOf]) =>
      each((group) => combine(group.map(countOf), (a, b) => a + b), { state }),
    ),
  );
  out.gauge(
    'omnikv_queue_oldest_due_age_seconds',
    'How long the oldest due job has been ready to run, or 0 if no job is due.',
    each((group) => {
      const due = group.filter((queue) => backlogOf(queue) > 0);
      // Celery records no times, so it has no series even while its queues are empty.
      if (due.length === 0) return group[0]!.library === 'Celery' ? undefined : 0;
      return longestSeconds(due.map(({ oldestAgeMs }) => oldestAgeMs));
    }),
  );
}

/** Names that are equal in this form share their series. */
function labelOf({ name }: QueueFigures): string {
  return printable((textOfBytes(name) ?? name).slice(0, MAX_LABEL_LENGTH));
}

function longestSeconds(durationsMs: readonly (number | null)[]): number | undefined {
  const longestMs = combine(durationsMs, (a, b) => Math.max(a, b));
  return longestMs && Math.round(longestMs) / 1_000;
}

function combine(
  values: readonly (number | null)[],
  add: (a: number, b: number) => number,
): number | undefined {
  const known = values.filter((value) => value !== null);
  return known.length === 0 ? undefined : known.reduce(add);
}
