/** Groups of workers that wait for overlapping sets of keys, and must be served in order of arrival (G17). */

import { jobOf, type JobCheck } from '../checks/jobs.ts';
import type { Call } from '../process/connection.ts';
import type { Application, RedisClient } from './application.ts';
import { haveComeToRest, isWaiting, POLL_MS } from './queues.ts';

export function startWaiterGroups(application: Application, check: JobCheck): void {
  application.repeat('group', async (client) => {
    const id = application.nextId();
    const keys = ['a', 'b', 'c'].slice(0, client.prng.int(2, 3)).map((name) => `group${id}${name}`);
    const pops = await block(client, keys, check);
    let waiting = pops;
    while (waiting.length > 0 && (await haveComeToRest(client, waiting))) {
      const key = client.prng.pick(keysOf(client.prng.pick(waiting)));
      const line = waiting.filter((pop) => keysOf(pop).includes(key));
      const count = client.prng.int(1, line.length);
      const jobs = Array.from({ length: count }, () => `job-${application.nextId()}`);
      if (!(await push(client, { key, keys, jobs }, pops[0]!))) break;
      const ended = (): Call[] => waiting.filter((pop) => !isWaiting(pop));
      while (ended().length < count) await client.sleep(POLL_MS);
      if (ended().some((pop) => jobOf(pop) === undefined)) break;
      check.onServed(line, jobs);
      waiting = waiting.filter(isWaiting);
    }
    for (const { connection } of pops) connection.close();
  });
}

/** Blocks several connections of one gateway, one after the other, each on some of the keys. */
async function block(client: RedisClient, keys: string[], check: JobCheck): Promise<Call[]> {
  const { prng } = client;
  const { process } = await client.connect();
  const pops: Call[] = [];
  for (let left = prng.int(3, 7); left > 0; left--) {
    const own = prng.shuffle(keys).slice(0, prng.int(1, 2));
    const [pop] = client.open(process).send(['BLPOP', ...own, '0']);
    pops.push(pop!);
    check.pops.push({ call: pop!, timeoutMs: 0 });
    if (!(await haveComeToRest(client, [pop!]))) break;
  }
  return pops;
}

/**
 * Pushes the jobs at the gateway of `waiter`, or at any. Some transactions first wake the waiters of
 * another key in vain. Returns whether the jobs are known to be stored.
 */
async function push(
  client: RedisClient,
  { key, keys, jobs }: { key: string; keys: string[]; jobs: string[] },
  waiter: Call,
): Promise<boolean> {
  const { prng } = client;
  const { process } = prng.chance(0.5) ? waiter.connection : await client.connect();
  const connection = client.open(process);
  const other = prng.pick(keys);
  const line = ['RPUSH', key, ...jobs];
  const calls = prng.chance(0.4)
    ? connection.send('MULTI', `RPUSH ${other} none`, `RPOP ${other}`, line, 'EXEC')
    : connection.send(line);
  const reply = await calls.at(-1)!.ended;
  connection.close();
  return typeof (Array.isArray(reply) ? reply.at(-1) : reply) === 'number';
}

function keysOf({ args }: Call): readonly string[] {
  return args.slice(1, -1);
}
