/**
 * Unchanged ioredis increments a counter while the leader is killed again and again: first on
 * omnikv, then on Redis with Sentinel. The exit status is 1 unless omnikv's counter is exact.
 *
 * npm run demo:redis -- --kills 20 --callers 16
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { readArguments } from '../bench-options.js';
import { runScript, withStarted } from '../bench-run.js';
import { untilReady } from '../processes.js';
import { median, renderTable } from '../report.js';
import { say } from '../targets.js';
import { withRedis, type RedisClient } from './ioredis.js';
import { omnikvWithGateway, redisWithSentinel, type Replicated } from './replicated.js';

const KEY = 'counter';
const LOAD_MS = 300;
const OUTAGE_TIMEOUT_MS = 120_000;

interface Outcome {
  readonly acknowledged: number;
  readonly counter: number;
  /** Increments that were acknowledged, but whose value was given out again or is beyond the counter. */
  readonly lost: number;
  /** Increments that took effect without an acknowledgement, such as the first of two executions. */
  readonly extra: number;
  readonly errors: number;
  readonly medianOutageMs: number;
}

async function countThroughKills(
  system: Replicated,
  client: RedisClient,
  { killCount, callerCount }: { readonly killCount: number; readonly callerCount: number },
): Promise<Outcome> {
  const values: number[] = [];
  const outagesMs: number[] = [];
  let errors = 0;
  let killedAtMs = Infinity;
  let isRunning = true;
  const callers = Array.from({ length: callerCount }, async () => {
    while (isRunning) {
      const sentAtMs = performance.now();
      try {
        values.push(await client.incr(KEY));
      } catch {
        errors++;
        await sleep(10);
        continue;
      }
      if (sentAtMs < killedAtMs) continue;
      outagesMs.push(performance.now() - killedAtMs);
      killedAtMs = Infinity;
    }
  });
  try {
    for (let kill = 1; kill <= killCount; kill++) {
      await sleep(LOAD_MS);
      await system.killLeader();
      killedAtMs = performance.now();
      await untilReady(
        'an INCR',
        () => Promise.resolve(outagesMs.length === kill),
        OUTAGE_TIMEOUT_MS,
      );
      say(
        `  kill ${kill}: next INCR after ${Math.round(outagesMs.at(-1)!)} ms, ${values.length} so far`,
      );
      await system.repair();
    }
  } finally {
    isRunning = false;
  }
  await Promise.all(callers);
  const counter = Number(await client.get(KEY));
  const keptCount = new Set(values.filter((value) => value <= counter)).size;
  return {
    acknowledged: values.length,
    counter,
    lost: values.length - keptCount,
    extra: counter - keptCount,
    errors,
    medianOutageMs: Math.round(median(outagesMs)),
  };
}

await runScript('demo:redis', async () => {
  const given = readArguments({ kills: '20', callers: '16' });
  const load = { killCount: given.count('kills'), callerCount: given.count('callers') };
  const outcomes: Outcome[] = [];
  for (const system of [omnikvWithGateway, redisWithSentinel]) {
    say(system.name);
    const missing = system.missing();
    if (missing !== undefined) say(`  skipped: ${missing}`);
    else {
      const count = (running: Replicated) =>
        withRedis(running.address, (client) => countThroughKills(running, client, load));
      outcomes.push(await withStarted(system.start, count));
    }
  }
  const [omnikv, sentinel] = outcomes as [Outcome, Outcome?];
  const isExact = omnikv.counter === omnikv.acknowledged && omnikv.lost === 0;
  const row = (title: string, field: keyof Outcome) => {
    return [title, ...outcomes.map((outcome) => outcome[field].toLocaleString('en'))];
  };
  const table = renderTable([
    [`${load.killCount} kills of the leader`, 'omnikv', 'Redis with Sentinel'].slice(
      0,
      1 + outcomes.length,
    ),
    row('INCRs acknowledged', 'acknowledged'),
    row('the counter', 'counter'),
    row('acknowledged, but lost', 'lost'),
    row('applied without an acknowledgement', 'extra'),
    row('errors', 'errors'),
    row('median outage in ms', 'medianOutageMs'),
  ]);
  process.stdout.write(
    `${given.isJson ? JSON.stringify({ ok: isExact, omnikv, sentinel }) : table}\n`,
  );
  if (!isExact) throw new Error("omnikv's counter differs from the number of acknowledgements");
});
