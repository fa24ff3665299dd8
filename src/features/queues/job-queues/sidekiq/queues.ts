/**
 * Sidekiq. A queue is the list `queue:NAME` of JSON payloads, after an optional namespace. The sorted
 * sets `schedule`, `retry` and `dead` hold jobs of all queues, so each counts as a queue of its own.
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Candidate, Failure, JobQueue, JobStore, Outcomes } from '../model/declaration.ts';
import { bytesIn, endsOf, numberIn, parsePayload } from '../model/elements.ts';
import type { KeyReader } from '../model/key-reader.ts';

const SHARED_SETS: readonly Omit<JobStore, 'key' | 'type'>[] = [
  { name: 'schedule', state: 'delayed', time: { of: 'due', scorePerMs: 0.001 } },
  { name: 'retry', state: 'delayed', time: { of: 'due', scorePerMs: 0.001 } },
  { name: 'dead', state: 'failed', time: { of: 'end', scorePerMs: 0.001 } },
];
/** Sidekiq 8 writes milliseconds, and earlier versions seconds. As milliseconds, this is in 1973. */
const MAX_SECONDS = 1e11;

export async function recogniseSidekiq(
  found: Candidate,
  keys: KeyReader,
): Promise<JobQueue | undefined> {
  const { key, type } = found;
  const shared = SHARED_SETS.find(({ name }) => key === name || key.endsWith(`:${name}`));
  if (type === 'zset' ? shared === undefined : !key.includes('queue:')) return undefined;
  const jobs = (await endsOf(found, keys)).map(jobOf).filter((job) => job !== undefined);
  const common = { library: 'Sidekiq', name: key, bookkeeping: [], idOf } as const;
  if (type === 'zset') {
    if (jobs.length === 0) return undefined;
    // A first failure is due again soonest, so the latest ones tend to be at the start of `retry`.
    const lastFailures = async (count: number, reader: KeyReader) => {
      const [from, to] = shared!.name === 'retry' ? [0, count - 1] : [-count, -1];
      return (await reader.range(key, type, from, to)).map(({ value }) => failureOf(value));
    };
    return {
      ...common,
      stores: [{ ...shared!, key, type }],
      ...(shared!.name !== 'schedule' && { lastFailures }),
      ...(shared!.name === 'retry' && {
        outcomes: (reader: KeyReader) => outcomesOf(key.slice(0, -'retry'.length), reader),
      }),
    };
  }
  const queue = jobs.find((job) => key.endsWith(`queue:${job.queue}`))?.queue;
  if (queue === undefined) return undefined;
  const namespace = key.slice(0, -`queue:${queue}`.length);
  return {
    ...common,
    stores: [{ key, type: 'list', name: 'queue', state: 'waiting' }],
    // Sidekiq Pro lists the names of the paused queues in this set.
    isPaused: async (reader) => (await reader.members(`${namespace}paused`)).includes(queue),
    readyAtMs: (element) => unixMsIn(parsePayload(element).enqueued_at),
    countRunning: (reader) => countRunning(namespace, queue, reader),
    isWorkedOn: async (_nowMs, reader) => (await countRunning(namespace, queue, reader)) > 0,
  };
}

/** Sidekiq counts the runs of all queues together. A failed run also counts as processed. */
async function outcomesOf(namespace: ByteString, keys: KeyReader): Promise<Outcomes> {
  const [processed = '0', failed = '0'] = await Promise.all([
    keys.string(`${namespace}stat:processed`),
    keys.string(`${namespace}stat:failed`),
  ]);
  return { success: String(Number(processed) - Number(failed)), failure: failed };
}

function unixMsIn(value: unknown): number | undefined {
  const time = numberIn(value);
  return time && (time < MAX_SECONDS ? 1_000 * time : time);
}

function failureOf(element: ByteString): Failure {
  const job = parsePayload(element);
  const reason = [job.error_class, job.error_message].map(bytesIn).filter(Boolean).join(': ');
  return { atMs: unixMsIn(job.retried_at ?? job.failed_at), reason };
}

/** Resque has the same keys, but its payloads have no `jid`. */
function jobOf(element: ByteString): { id: ByteString; queue: ByteString } | undefined {
  const payload = parsePayload(element);
  const [id, queue] = [bytesIn(payload.jid), bytesIn(payload.queue)];
  const isJob = 'class' in payload && Array.isArray(payload.args);
  return isJob && id !== undefined && queue !== undefined ? { id, queue } : undefined;
}

export function idOf(element: ByteString): ByteString | undefined {
  return jobOf(element)?.id;
}

/** Each process lists its running jobs with its heartbeat, in a hash whose name depends on the version. */
async function countRunning(namespace: ByteString, queue: ByteString, keys: KeyReader) {
  const processes = await keys.members(`${namespace}processes`);
  const hashes = processes.flatMap((id) => [`${id}:work`, `${id}:workers`]);
  const work = await Promise.all(hashes.map((key) => keys.values(namespace + key)));
  return work.flat().filter((entry) => bytesIn(parsePayload(entry).queue) === queue).length;
}
