/** States with a few jobs in each library's layout. test/redis-clients/undo-jobs.e2e.test.js has the real libraries. */

import type { State } from '../../../../src/features/transfer/undo/job-keys.ts';
import { listState, planCarrying } from '../../../../src/features/transfer/undo/plan-carrying.ts';
import { LocalRedis } from '../../redis/engine/local-redis.ts';

export function stateOf(commands: readonly (readonly string[])[]): State {
  const redis = new LocalRedis();
  for (const command of commands) redis.run(...command);
  return { store: redis.store, nowMs: redis.logMs };
}

export async function restoredOf(state: State) {
  return { ...(await listState(state, [0])), state };
}

export async function planOf(restored: State, ...newer: State[]) {
  const sources = newer.map((_, index) => ({ index, databases: [0] }));
  return await planCarrying(await restoredOf(restored), sources, (index) =>
    Promise.resolve(newer[index]!),
  );
}

export function addBullMq(
  id: string,
  name: string,
  options: object = {},
  list = 'wait',
  timestamp = '1',
): string[][] {
  const fields = { name, data: '{}', opts: JSON.stringify(options), timestamp, delay: '0' };
  return [
    ['INCR', 'bull:mail:id'],
    ['HSET', 'bull:mail:meta', 'opts.maxLenEvents', '10000'],
    ['HSET', `bull:mail:${id}`, ...Object.entries(fields).flat()],
    ['LPUSH', `bull:mail:${list}`, id],
  ];
}

export function sidekiqJob(jid: string, more: object = {}): string {
  return JSON.stringify({ class: 'Work', args: [], queue: 'mail', jid, ...more });
}

export function celeryMessage(id: string, chord: object | null = null): string {
  return celeryTask({ id, group: 'a group' }, { chord });
}

export const CHORD_SIZE = ['SET', 'celery-taskset-meta-group.s', '2'];
export const CHAIN_IN_CHORD = celeryTask({ id: 'chain' }, { chain: [{ options: { chord: {} } }] });

export function celeryTask(headers: Record<string, string>, embedded: object = {}): string {
  return JSON.stringify({
    body: Buffer.from(JSON.stringify([[], {}, embedded])).toString('base64'),
    headers,
    properties: {
      delivery_tag: `tag ${headers.id}`,
      delivery_info: { exchange: '', routing_key: 'celery' },
    },
  });
}
