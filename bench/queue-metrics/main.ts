/**
 * What the metrics of job queues cost a leader: its CPU time, and its longest slice of the event loop.
 * The leader's own code reads a state in this process, so that no other work of a node is counted.
 *
 * npm run bench -- queue-metrics --keys 1000000 --jobs 500000 --queues 10 --others hashes
 */

import { readFileSync } from 'node:fs';
import { nodeClock } from '../../src/core/base/platform/node/node-clock.ts';
import { nodeScheduler } from '../../src/core/base/platform/node/node-scheduler.ts';
import { Exposition } from '../../src/core/node/server/exposition.ts';
import { QueueWatch } from '../../src/features/queues/node/queue-watch.ts';
import { readArguments } from '../harness/arguments.ts';
import { runScript } from '../harness/script.ts';
import { reportTargets, say, type Target } from '../harness/targets.ts';
import { Filler, LIBRARIES } from './stores.ts';

const ABANDONED_JOBS = 500;
/** This is more often than most set-ups scrape. */
const SCRAPE_MS = 5_000;
const SCRAPE_COUNT = 60;
const MAX_PERCENT = 2;
const MAX_SLICE_MS = 20;

/** The CPU time of this thread. Unlike the wall clock, it excludes what a busy machine adds to a slice. */
function threadMs(): number {
  // This call brings the kernel's figure up to date.
  process.cpuUsage();
  return Number.parseInt(readFileSync('/proc/thread-self/schedstat', 'utf8')) / 1e6;
}

/** Measures the slices, and skips the time between the scrapes. */
class Meter {
  totalMs = 0;
  longestMs = 0;
  skippedMs = 0;
  #sinceMs = 0;

  begin(): void {
    this.#sinceMs = threadMs();
  }

  end(): void {
    const sliceMs = threadMs() - this.#sinceMs;
    this.totalMs += sliceMs;
    this.longestMs = Math.max(this.longestMs, sliceMs);
  }
}

async function measure({ store }: Filler) {
  const meter = new Meter();
  const watch = new QueueWatch({
    stateMachine: { store },
    isServing: () => true,
    watchCommands: () => undefined,
    expectations: { write: () => undefined },
    showsNames: true,
    clock: { nowMs: () => nodeClock.nowMs() + meter.skippedMs },
    wallMs: () => Date.now(),
    scheduler: {
      // Every scrape waits for its reading, so that no slice overlaps with the next scrape.
      after: () => ({ cancel: () => undefined }),
      defer(task) {
        meter.end();
        nodeScheduler.defer(() => {
          meter.begin();
          task();
        });
      },
    },
    logger: { warn: (event, fields) => say(`${event}: ${String(fields?.error)}`) },
  });
  let text = '';
  for (let count = 0; count < SCRAPE_COUNT; count++, meter.skippedMs += SCRAPE_MS) {
    await new Promise(setImmediate);
    meter.begin();
    await watch.refresh();
    const out = new Exposition();
    watch.writeMetrics(out);
    text = out.toString();
    meter.end();
  }
  const waitingCount = Array.from(text.matchAll(/"waiting"\} (\d+)/g)).reduce(
    (sum, [, count]) => sum + Number(count),
    0,
  );
  return {
    percent: (100 * meter.totalMs) / meter.skippedMs,
    longestMs: meter.longestMs,
    waitingCount,
  };
}

await runScript('queue-metrics', async () => {
  const only = Object.keys(LIBRARIES).join();
  const given = readArguments({
    keys: '1000000',
    jobs: '500000',
    queues: '10',
    others: 'hashes',
    only,
  });
  const [jobCount, hasLists] = [given.count('jobs'), given.list('others').includes('lists')];
  const targets: Target[] = [];
  const figures: Record<string, unknown> = {};
  for (const library of given.subset('only')) {
    say(`filling a store for ${library}`);
    const filler = new Filler();
    for (let id = 0; id < jobCount + ABANDONED_JOBS; id++)
      LIBRARIES[library]!(filler, `q${id % given.count('queues')}`, String(id), id >= jobCount);
    for (let at = filler.keyCount; at < given.count('keys'); at++) {
      if (hasLists) filler.list(`chat:${at}`, 'hello');
      else filler.hash(`user:${at}`, { plan: 'free' });
    }
    const { percent, longestMs, waitingCount } = (figures[library] = await measure(filler));
    targets.push(
      {
        what: `${library}: waiting jobs found`,
        measured: String(waitingCount),
        target: String(jobCount),
        holds: hasLists ? undefined : waitingCount === jobCount,
      },
      {
        what: `${library}: share of a core`,
        measured: `${percent.toFixed(3)} %`,
        target: `at most ${MAX_PERCENT} %`,
        holds: percent <= MAX_PERCENT,
      },
      {
        what: `${library}: longest slice`,
        measured: `${longestMs.toFixed(1)} ms`,
        target: `at most ${MAX_SLICE_MS} ms`,
        holds: longestMs <= MAX_SLICE_MS,
      },
    );
  }
  reportTargets({ targets, figures }, given.isJson);
});
