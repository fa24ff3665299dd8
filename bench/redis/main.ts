/**
 * Three omnikv nodes and the gateway against one Redis with `appendfsync always`, and their
 * failover against that of Redis with Sentinel.
 *
 * npm run bench:redis -- --repetitions 3 --duration 2 --kills 5
 */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { readArguments } from '../bench-options.js';
import { runScript, withStarted } from '../bench-run.js';
import { compare, targetOf, type Comparison, type Rounds } from '../comparison.js';
import { missingFor } from '../peers/missing.js';
import { redis } from '../peers/redis-system.js';
import { median } from '../report.js';
import { figure, reportTargets, type Target } from '../targets.js';
import { infoField, withRedis, type RedisClient } from './ioredis.js';
import { omnikvWithGateway, redisWithSentinel, type Replicated } from './replicated.js';

const CALLER_COUNT = 256;
const KEY_COUNT = 1_000;
const FIRST_REQUEST_COUNT = 100_000;

type Command = 'SET' | 'GET';
/** Runs a load for about `durationMs`, and returns the commands per second. */
type Load = (durationMs: number) => Promise<number>;

function ioredisLoad(path: string, command: Command): Load {
  return (durationMs) =>
    withRedis({ path }, async (client) => {
      const startedMs = performance.now();
      let count = 0;
      const call = async (): Promise<void> => {
        while (performance.now() - startedMs < durationMs) {
          const key = `key:${count++ % KEY_COUNT}`;
          await (command === 'SET' ? client.set(key, `value:${count}`) : client.get(key));
        }
      };
      await Promise.all(Array.from({ length: CALLER_COUNT }, call));
      return (count * 1_000) / (performance.now() - startedMs);
    });
}

/** redis-benchmark takes a number of requests, which is estimated from the previous run. */
function benchmarkLoad(path: string, command: Command): Load {
  let rate: number | undefined;
  return async (durationMs) => {
    const count = rate === undefined ? FIRST_REQUEST_COUNT : Math.ceil((rate * durationMs) / 1_000);
    const args = ['-s', path, '-c', '50', '-P', '16', '-t', command, '-n', String(count), '--csv'];
    const { stdout } = await promisify(execFile)('redis-benchmark', args);
    rate = Number(new RegExp(`^"${command}","([\\d.]+)"`, 'm').exec(stdout)?.[1]);
    if (Number.isNaN(rate)) throw new Error(`redis-benchmark printed no rate: ${stdout}`);
    return rate;
  };
}

async function usageOf(client: RedisClient): Promise<{ cpuUs: number; commands: number }> {
  const read = async (name: string) => Number(await infoField(client, name));
  const cpuUs = 1e6 * ((await read('used_cpu_user')) + (await read('used_cpu_sys')));
  return { cpuUs, commands: await read('total_commands_processed') };
}

/** Also appends the CPU time per command of the process behind the socket to `costsUs`. */
function metered(path: string, load: Load, durationMs: number, costsUs: number[]) {
  return () =>
    withRedis({ path }, async (client) => {
      const before = await usageOf(client);
      const rate = await load(durationMs);
      const after = await usageOf(client);
      costsUs.push((after.cpuUs - before.cpuUs) / (after.commands - before.commands));
      return rate;
    });
}

async function compareThroughput(ownPath: string, otherPath: string, rounds: Rounds) {
  const loads = [
    { title: `${CALLER_COUNT} callers in one ioredis`, loadOf: ioredisLoad, atLeast: 0.7 },
    { title: 'redis-benchmark -c 50 -P 16', loadOf: benchmarkLoad, atLeast: 0.4 },
  ];
  const comparisons: Comparison[] = [];
  const costs: Target[] = [];
  for (const { title, loadOf, atLeast } of loads) {
    for (const command of ['SET', 'GET'] as const) {
      const what = `${title}, ${command}`;
      const costsUs: [number[], number[]] = [[], []];
      const side = (path: string, at: 0 | 1) =>
        metered(path, loadOf(path, command), rounds.durationMs, costsUs[at]);
      const sides = [side(ownPath, 0), side(otherPath, 1)] as const;
      comparisons.push(await compare(what, '/s', 'Redis', sides, rounds, { atLeast }));
      const [own, other] = costsUs.map((all) => median(all.slice(1)).toFixed(1));
      costs.push(figure(`${what}: CPU per command`, `gateway ${own} µs, Redis ${other} µs`));
    }
  }
  return { comparisons, costs };
}

function failoverOf(system: Replicated) {
  return () =>
    withRedis(system.address, async (client) => {
      await client.set('failover', 'before');
      await system.killLeader();
      const killedAtMs = performance.now();
      // ioredis rejects a command after 20 reconnects, and its caller would then try again.
      while ((await client.set('failover', 'after').catch(() => undefined)) === undefined) {
        if (performance.now() - killedAtMs > 120_000) throw new Error('no failover within 120 s');
      }
      const outageMs = performance.now() - killedAtMs;
      await system.repair();
      return outageMs;
    });
}

await runScript('bench:redis', async () => {
  const given = readArguments({ repetitions: '3', duration: '2', kills: '5' });
  const rounds = { count: given.count('repetitions'), durationMs: given.count('duration') * 1_000 };
  const killCount = given.count('kills');
  const missing =
    missingFor({ program: 'redis-benchmark', debianPackage: 'redis-tools' }) ??
    redisWithSentinel.missing();
  if (missing !== undefined) throw new Error(missing);
  const startRedis = (directory: string) => redis.start({ directory, nodeCount: 1 });
  await withStarted(omnikvWithGateway.start, async (omnikv) => {
    const { path } = omnikv.address as { readonly path: string };
    const { comparisons, costs } = await withStarted(startRedis, ({ address }) => {
      return compareThroughput(path, address, rounds);
    });
    const compareFailover = (sentinel: Replicated) => {
      const what = 'leader killed until the next acknowledged SET';
      const sides = [failoverOf(omnikv), failoverOf(sentinel)] as const;
      const kills = { count: killCount, durationMs: 0 };
      return compare(what, 'ms', 'Redis with Sentinel', sides, kills, { atMost: 0.1 });
    };
    if (killCount > 0)
      comparisons.push(await withStarted(redisWithSentinel.start, compareFailover));
    reportTargets(
      { targets: [...comparisons.map(targetOf), ...costs], figures: comparisons },
      given.isJson,
    );
  });
});
