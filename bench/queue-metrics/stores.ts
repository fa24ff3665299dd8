/** States with a long queue of each library. The keys have the layout that the library writes. */

import { KvApplication } from '../../src/core/store/kv/kv-application.ts';
import type { Edit } from '../../src/core/store/kv/redis/model/effect.ts';

const ARGUMENT = 'x'.repeat(200);
const QUEUE_JOBS_MS = 3_600_000;

export class Filler {
  readonly store = new KvApplication(1);
  /** The time at which the jobs were added. */
  readonly atMs = Date.now() - QUEUE_JOBS_MS;
  readonly #lengths = new Map<string, number>();

  get keyCount(): number {
    return this.store.redis.keyCount;
  }

  hash(key: string, fields: Readonly<Record<string, string | number>>): void {
    this.#edit(
      key,
      Object.entries(fields).map(([field, value]) => ({
        kind: 'hashPut',
        field,
        value: String(value),
      })),
    );
  }

  push(key: string, value: string): void {
    const at = this.#lengths.get(key) ?? 0;
    this.#lengths.set(key, at + 1);
    this.#edit(key, [{ kind: 'listInsert', at, value }]);
  }

  /** Creates a list of one element. */
  list(key: string, value: string): void {
    this.#edit(key, [{ kind: 'listInsert', at: 0, value }]);
  }

  score(key: string, member: string, score: number): void {
    this.#edit(key, [{ kind: 'zsetPut', member, score }]);
  }

  member(key: string, member: string): void {
    this.#edit(key, [{ kind: 'setAdd', member }]);
  }

  #edit(key: string, edits: readonly Edit[]): void {
    this.store.redis.writable(0).edit(key, edits);
  }
}

/** Adds a job that waits, or one that a dead worker has left, which is the costliest kind to examine. */
type AddJob = (to: Filler, queue: string, id: string, isAbandoned: boolean) => void;

const bull: AddJob = (to, queue, id, isAbandoned) => {
  const job = { name: 'job', data: ARGUMENT, timestamp: to.atMs, delay: 0, opts: '{"attempts":3}' };
  to.hash(`bull:${queue}:${id}`, { ...job, ...(isAbandoned && { processedOn: to.atMs }) });
  to.push(`bull:${queue}:${isAbandoned ? 'active' : 'wait'}`, id);
};

export const LIBRARIES: Readonly<Record<string, AddJob>> = {
  bullmq(to, queue, id, isAbandoned) {
    to.hash(`bull:${queue}:meta`, { 'opts.maxLenEvents': 10_000 });
    bull(to, queue, id, isAbandoned);
  },
  bull,
  celery(to, queue, id, isAbandoned) {
    const route = { exchange: '', routing_key: isAbandoned ? 'other' : queue };
    const message = {
      body: ARGUMENT,
      headers: { id },
      properties: { delivery_tag: id, delivery_info: route },
    };
    if (!isAbandoned) return to.push(queue, JSON.stringify(message));
    to.hash('unacked', { [id]: JSON.stringify([message, '', route.routing_key]) });
    to.score('unacked_index', id, Date.now() / 1_000);
  },
  sidekiq(to, queue, id, isAbandoned) {
    const job = JSON.stringify({
      class: 'Work',
      args: [ARGUMENT],
      jid: id,
      queue,
      enqueued_at: to.atMs,
    });
    if (!isAbandoned) return to.push(`queue:${queue}`, job);
    const process = `worker${Number(id) % 20}`;
    to.member('processes', process);
    to.hash(`${process}:work`, { [id]: JSON.stringify({ queue: 'other', payload: job }) });
  },
  rq(to, queue, id, isAbandoned) {
    to.hash(`rq:job:${id}`, {
      origin: queue,
      data: ARGUMENT,
      enqueued_at: new Date(to.atMs).toJSON(),
    });
    if (isAbandoned) to.score(`rq:wip:${queue}`, id, to.atMs / 1_000);
    else to.push(`rq:queue:${queue}`, id);
  },
  laravel(to, queue, id, isAbandoned) {
    const job = JSON.stringify({
      uuid: id,
      job: 'Work',
      attempts: 0,
      data: ARGUMENT,
      createdAt: to.atMs / 1_000,
    });
    if (isAbandoned) to.score(`queues:${queue}:reserved`, job, to.atMs / 1_000);
    else to.push(`queues:${queue}`, job);
  },
};
