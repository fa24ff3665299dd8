/**
 * Laravel. A queue is the list `queues:NAME` of JSON payloads, after the connection's prefix, and two
 * sorted sets below it. Laravel keeps failed jobs and pauses outside these keys.
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Candidate, JobQueue } from '../model/declaration.ts';
import {
  bytesIn,
  countExpired,
  endsOf,
  hasLease,
  numberIn,
  parsePayload,
} from '../model/elements.ts';
import type { KeyReader } from '../model/key-reader.ts';

const NOTIFY = ':notify';

export async function recogniseLaravel(
  found: Candidate,
  keys: KeyReader,
): Promise<JobQueue | undefined> {
  const { key, type } = found;
  const name = type === 'zset' ? /^(.*):(?:delayed|reserved)$/s.exec(key)?.[1] : key;
  if (name?.includes('queues:') !== true) return undefined;
  const ends = await endsOf(found, keys);
  if (ends.some((element) => idOf(element) !== undefined)) return laravelQueue(name);
  // This list has a `1` for each waiting job, on which the workers block.
  const isNotify = type === 'list' && key.endsWith(NOTIFY) && ends.join() === '1';
  return isNotify ? laravelQueue(key.slice(0, -NOTIFY.length)) : undefined;
}

export function idOf(element: ByteString): ByteString | undefined {
  const { job, attempts, id, uuid } = parsePayload(element);
  return typeof job === 'string' && typeof attempts === 'number' ? bytesIn(uuid ?? id) : undefined;
}

function laravelQueue(name: ByteString): JobQueue {
  const time = { of: 'due', scorePerMs: 0.001 } as const;
  return {
    library: 'Laravel',
    name,
    stores: [
      { key: name, type: 'list', name: 'queues', state: 'waiting' },
      { key: `${name}:delayed`, type: 'zset', name: 'delayed', state: 'delayed', time },
      { key: `${name}:reserved`, type: 'zset', name: 'reserved', state: 'running' },
    ],
    bookkeeping: [{ key: name + NOTIFY, type: 'list', name: 'notify' }],
    idOf,
    countStalled: countExpired,
    isWorkedOn: (nowMs, keys) => hasLease(`${name}:reserved`, nowMs, keys),
    // A paused worker finishes its job, so only an expired lease tells a dead worker from a paused one.
    mayHaveWorker: async (_nowMs, keys) =>
      (await keys.length(`${name}:reserved`, 'zset')) === 0 ? true : undefined,
    // Older versions record no time.
    readyAtMs(element) {
      const { createdAt, delay } = parsePayload(element);
      const seconds = numberIn(createdAt);
      return seconds && 1_000 * (seconds + (numberIn(delay) ?? 0));
    },
  };
}
