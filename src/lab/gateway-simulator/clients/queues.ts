/** Producers and workers of job queues, and pairs of waiters whose order of service is known. */

import { jobOf, QUEUES, ZSET_QUEUE, type JobCheck } from '../checks/jobs.ts';
import { RedisClient, type Application } from './application.ts';
import type { Call, Connection } from '../process/connection.ts';
import { isErrorReply } from '../process/resp.ts';

export const POLL_MS = 10;

export function startQueues(application: Application, check: JobCheck): void {
  const { prng } = application;
  for (let at = prng.int(1, 2); at > 0; at--)
    application.repeat(`producer${at}`, (client) => produce(client, application, check));
  // Workers go on until the run ends. The first one serves all lists, and the second the sorted set.
  for (let at = prng.int(1, 3); at >= 0; at--) void work(application, at, check);
}

async function produce(client: RedisClient, application: Application, check: JobCheck) {
  const { prng } = client;
  const pushes = Array.from({ length: prng.pick([1, 1, 2, 4]) }, () => {
    const job = `job-${application.nextId()}`;
    const list = prng.pick(QUEUES);
    const lines = [`RPUSH ${list} ${job}`, `LPUSH ${list} ${job}`, `ZADD ${ZSET_QUEUE} 1 ${job}`];
    return { job, line: prng.pick(lines) };
  });
  const lines = pushes.map(({ line }) => line);
  const isTransaction = prng.chance(0.2);
  const calls = await client.send(...(isTransaction ? ['MULTI', ...lines, 'EXEC'] : lines));
  pushes.forEach(({ job }, at) => check.pushes.set(job, calls.at(isTransaction ? -1 : at)!));
  await calls.at(-1)!.ended;
}

async function work(application: Application, number: number, check: JobCheck): Promise<void> {
  const client = new RedisClient(`worker${number}`, application);
  const { prng } = client;
  // A timeout ends a wait whose wake-up was missed, so some workers never use one.
  const timeouts = prng.pick([[0], [0, 0.05, 0.5]]);
  for (;;) {
    const timeout = application.isStopping ? 0 : prng.pick(timeouts);
    const [list, lists] = [prng.pick(QUEUES), prng.shuffle(QUEUES).join(' ')];
    const ofAllLists = [
      `BLPOP ${lists} ${timeout}`,
      `BRPOP ${lists} ${timeout}`,
      `BLMPOP ${timeout} ${QUEUES.length} ${lists} LEFT`,
    ];
    const ofOneList = [`BLPOP ${list} ${timeout}`, `BLMOVE ${list} active LEFT RIGHT ${timeout}`];
    const choices = [ofAllLists, [`BZPOPMIN ${ZSET_QUEUE} ${timeout}`]][number];
    const [pop] = await client.send(prng.pick(choices ?? [...ofOneList, `LPOP ${list}`]));
    check.pops.push({ call: pop!, timeoutMs: pop!.args[0] === 'LPOP' ? undefined : timeout * 1e3 });
    const reply = await pop!.ended;
    if (pop!.args[0] === 'BLMOVE' && typeof reply === 'string' && reply.startsWith('job-'))
      await client.send(`LREM active 1 ${reply}`);
    if (prng.chance(0.5) || isErrorReply(reply)) await client.think();
  }
}

/**
 * Blocks two connections of one gateway on a key of their own, and pushes a job for each once both
 * rest. The connections last, so that the gateway sends the pops of some as reads (G56). Sometimes a write
 * that adds nothing comes first, so that the push meets the open attempts of its riders (G84).
 */
export function startWaiterPairs(application: Application, check: JobCheck): void {
  let pool: Connection[] = [];
  application.repeat('pair', async (client) => {
    if (pool.length === 0 || !pool.every(({ isOpen }) => isOpen)) {
      for (const connection of pool) connection.close();
      const { process } = await client.connect();
      pool = [0, 1, 2].map(() => client.open(process));
    }
    const key = `pair${application.nextId()}`;
    const pops: Call[] = [];
    const [idle, ...others] = client.prng.shuffle(pool);
    for (const connection of others.slice(0, client.prng.pick([1, 2, 2]))) {
      if (client.prng.chance(0.2)) await client.sleep(client.prng.exponential(1));
      // A pop that is behind another command has not arrived as far as the order is concerned.
      await connection.calls.at(-1)?.ended;
      pops.push(...connection.send(`BLPOP ${key} 0`));
    }
    check.pops.push(...pops.map((call) => ({ call, timeoutMs: 0 })));
    await haveComeToRest(client, pops);
    if (client.prng.chance(0.3)) {
      idle!.send(`LREM ${key} 0 absent`);
      await client.sleep(client.prng.exponential(1));
    }
    const jobs = pops.map(() => `job-${application.nextId()}`);
    const [push] = await client.send(['RPUSH', key, ...jobs]);
    for (const job of jobs) check.pushes.set(job, push!);
    if (typeof (await push!.ended) !== 'number') for (const each of pops) each.connection.close();
    await Promise.all(pops.map(({ ended }) => ended));
    if (pops.every((pop) => jobOf(pop) !== undefined)) check.onServed(pops, jobs);
  });
}

/** Waits until the gateway tries none of the pops. Returns false if one has ended instead. */
export async function haveComeToRest(client: RedisClient, pops: readonly Call[]): Promise<boolean> {
  while (pops.every(isWaiting) && !pops.every(({ connection }) => connection.isResting))
    await client.sleep(POLL_MS);
  return pops.every(isWaiting);
}

export function isWaiting({ connection, reply }: Call): boolean {
  return connection.isOpen && reply === undefined;
}
