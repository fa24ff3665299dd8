/** How long `omnikv import` takes for a BullMQ queue, against a full sync between two Redis servers. */

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { readArguments } from '../harness/arguments.ts';
import { median } from '../harness/figures.ts';
import { reportRows, rowOf, type Row } from '../harness/rows.ts';
import { runScript, withStarted } from '../harness/script.ts';
import { say } from '../harness/targets.ts';
import { runOmnikv } from '../omnikv/omnikv-system.ts';
import { freePorts } from '../ports.ts';
import { startProcess, stopProcess } from '../processes.ts';
import { infoField, withRedis } from '../redis/ioredis.ts';
import { addJobs } from '../redis/job-memory.ts';

const HOST = '127.0.0.1';
const POLL_MS = 2;

async function startRedis(directory: string) {
  const [port] = await freePorts(1);
  const path = join(directory, 'redis.sock');
  const places = ['--bind', HOST, '--port', String(port), '--unixsocket', path, '--dir', directory];
  // By default, a primary waits five seconds for further replicas.
  const settings = ['--save', '', '--repl-diskless-sync-delay', '0'];
  const child = startProcess('redis-server', [...places, ...settings], join(directory, 'log'));
  return { port: String(port), path, stop: () => stopProcess(child) };
}

function timeSync(port: string): Promise<number> {
  return withStarted(startRedis, ({ path }) =>
    withRedis({ path }, async (replica) => {
      await replica.call('PING');
      const startMs = performance.now();
      await replica.call('REPLICAOF', HOST, port);
      while ((await infoField(replica, 'master_link_status')) !== 'up') await sleep(POLL_MS);
      return performance.now() - startMs;
    }),
  );
}

/** The time includes the start of the command. The cluster is new, so its code is not warm. */
function timeImport(port: string, nodeCount: string, keyCount: unknown): Promise<number> {
  const start = async (directory: string) => {
    await runOmnikv(directory, 'init', '--redis', '--nodes', nodeCount);
    await runOmnikv(directory, 'start');
    return { stop: async () => void (await runOmnikv(directory, 'stop')) };
  };
  return withStarted(start, async (_, directory) => {
    const startMs = performance.now();
    const answer = await runOmnikv(directory, 'import', `redis://${HOST}:${port}`, '--json');
    const { imported } = JSON.parse(answer) as { imported: number };
    if (imported !== keyCount) throw new Error(`only ${imported} keys were imported`);
    return performance.now() - startMs;
  });
}

await runScript('import', async () => {
  const options = readArguments({ jobs: '40000', nodes: '1,3', repetitions: '3' });
  const repeat = async (name: string, time: () => Promise<number>): Promise<number> => {
    const timesMs: number[] = [];
    while (timesMs.length < options.count('repetitions')) timesMs.push(Math.round(await time()));
    say(`${name}: ${timesMs.join(', ')} ms`);
    return median(timesMs);
  };
  await withStarted(startRedis, async ({ port, path }) => {
    await withRedis({ path }, (source) => source.call('PING'));
    await addJobs(path, options.count('jobs'));
    const keyCount = await withRedis({ path }, (source) => source.call('DBSIZE'));
    const syncMs = await repeat('full sync', () => timeSync(port));
    const rows: Row[] = [];
    for (const nodeCount of options.list('nodes')) {
      const jobs = options.count('jobs').toLocaleString('en');
      const what = `Import of ${jobs} waiting jobs from Redis into a cluster of ${nodeCount}`;
      const own = await repeat(what, () => timeImport(port, nodeCount, keyCount));
      const against = 'full sync of Redis';
      rows.push(rowOf({ what, unit: 'ms', against, own, other: syncMs, goal: undefined }));
    }
    reportRows(rows, options.isJson);
  });
});
