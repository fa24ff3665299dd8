/**
 * Three omnikv nodes and the gateway against one Redis with `appendfsync always`, and their
 * failover against that of Redis with Sentinel.
 *
 * npm run bench -- redis --only jobs,set,memory --repetitions 3 --duration 2 --warm-up 2
 *
 * `--warm-up` counts rounds. `--jobs` and `--rest` (seconds) apply to the row `memory`. `--delay` delays
 * every link between omnikv's nodes by this many milliseconds in each direction.
 */

import { readArguments } from '../harness/arguments.js';
import { runScript, withStarted } from '../harness/script.js';
import { compare, targetOf, type Comparison, type Rounds } from '../harness/comparison.js';
import { runOmnikv } from '../omnikv/omnikv-system.js';
import { missingFor } from '../peers/missing.js';
import { startRedis } from '../peers/redis-system.js';
import { median } from '../harness/figures.js';
import { figure, reportTargets, type Target } from '../harness/targets.js';
import { infoField, withRedis, type RedisClient } from './ioredis.js';
import { compareJobMemory } from './job-memory.js';
import { LOAD_ROWS, type Load, type LoadRow } from './loads.js';
import { omnikvWithGateway, redisWithSentinel, socketOf, type Replicated } from './replicated.js';

/** The first row meets new processes, and V8 needs about ten seconds to compile their hot code. */
const COLD_START_ROUNDS = 3;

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

async function compareLoad(
  row: LoadRow,
  paths: readonly [own: string, other: string],
  rounds: Rounds,
): Promise<{ comparison: Comparison; cost: Target }> {
  const { what, atLeast } = row;
  const costsUs: [number[], number[]] = [[], []];
  const side = (at: 0 | 1) =>
    metered(paths[at], row.loadOn(paths[at]), rounds.durationMs, costsUs[at]);
  const comparison = await compare(what, '/s', 'Redis', [side(0), side(1)], rounds, { atLeast });
  const [own, other] = costsUs.map((all) => median(all.slice(-rounds.count)).toFixed(1));
  const cost = figure(`${what}: CPU per command`, `gateway ${own} µs, Redis ${other} µs`);
  return { comparison, cost };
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

async function compareFailover(count: number): Promise<Comparison> {
  return await withStarted(omnikvWithGateway.start, (omnikv) =>
    withStarted(redisWithSentinel.start, (sentinel) => {
      const what = 'Leader killed until the next acknowledged SET';
      const sides = [failoverOf(omnikv), failoverOf(sentinel)] as const;
      return compare(what, 'ms', 'Redis with Sentinel', sides, { count }, { atMost: 0.1 });
    }),
  );
}

await runScript('redis', async () => {
  const given = readArguments({
    only: [...LOAD_ROWS.map(({ name }) => name), 'memory', 'failover'].join(','),
    repetitions: '3',
    duration: '2',
    'warm-up': '2',
    jobs: '500000',
    rest: '12',
    delay: '0',
  });
  const names = given.subset('only');
  const rounds = {
    count: given.count('repetitions'),
    durationMs: given.count('duration') * 1_000,
    warmUpRounds: given.count('warm-up'),
  };
  const missing =
    missingFor({ program: 'redis-benchmark', debianPackage: 'redis-tools' }) ??
    redisWithSentinel.missing();
  if (missing !== undefined) throw new Error(missing);
  const figures: Comparison[] = [];
  const costs: Target[] = [];
  const rows = LOAD_ROWS.filter(({ name }) => names.includes(name));
  if (rows.length > 0) {
    await withStarted(omnikvWithGateway.start, (omnikv, directory) =>
      withStarted(startRedis, async (redis) => {
        const delayMs = given.count('delay');
        if (delayMs > 0) await runOmnikv(directory, 'link', 'all', '--delay', `${delayMs}ms`);
        const paths = [socketOf(omnikv), redis.socketPath] as const;
        for (const row of rows) {
          const warmUpRounds = rounds.warmUpRounds + (row === rows[0] ? COLD_START_ROUNDS : 0);
          const { comparison, cost } = await compareLoad(row, paths, { ...rounds, warmUpRounds });
          figures.push(comparison);
          // Redis also counts the commands inside a script, so its figure for jobs would mislead.
          if (!row.name.startsWith('jobs')) costs.push(cost);
        }
      }),
    );
  }
  if (names.includes('memory'))
    figures.push(await compareJobMemory(given.count('jobs'), given.count('rest') * 1_000));
  if (names.includes('failover')) figures.push(await compareFailover(rounds.count));
  reportTargets({ targets: [...figures.map(targetOf), ...costs], figures }, given.isJson);
});
