/** Libraries for Ruby, Go and Java. They need toolchains, so only `npm run test:release` runs them. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, it } from 'vitest';

import { startCluster } from '../../dist/esm/testing.js';
import { IS_WHOLE_SWEEP } from '../support/sweep.ts';
import { sidekiq } from './job-queues.js';
import { startRounds, succeeds } from './programs.js';
import { runThroughKills } from './run-flows.js';

const KILLS = 10;

const inFolder = (name) => execa({ cwd: join(import.meta.dirname, name) });

async function redsync(clients) {
  const program = join(clients.dir, 'redsync');
  await inFolder('go')`go build -buildvcs=false -o ${program} .`;
  return startRounds(clients, [program]);
}

const java = (source) => async (clients) => {
  const file = join(clients.dir, 'class-path');
  await inFolder('java')`mvn -q -B validate dependency:build-classpath -Dmdep.outputFile=${file}`;
  return startRounds(clients, ['java', '-cp', readFileSync(file, 'utf8'), `java/${source}`]);
};

describe.runIf(IS_WHOLE_SWEEP)(`through ${KILLS} kills of the leader`, () => {
  let cluster;
  beforeAll(async () => void (cluster = await startCluster({ redis: true })));
  afterAll(() => cluster.close());

  it('Sidekiq runs every job once, and retries a failed one', async ({ skip }) => {
    skip(!succeeds('sidekiq', '--version'), 'ruby-sidekiq is not installed');
    await runThroughKills([{ open: sidekiq }], cluster, KILLS);
  });

  it("redsync's lock has one holder at a time, who can extend and release it", async ({ skip }) => {
    skip(!succeeds('go', 'version'), 'Go is not installed');
    await runThroughKills([{ open: redsync }], cluster, KILLS);
  });

  it("Redisson's lock and fair lock have one holder at a time", async ({ skip }) => {
    skip(!succeeds('mvn', '--version'), 'Maven is not installed');
    await runThroughKills([{ open: java('RedissonFlow.java') }], cluster, KILLS);
  });

  it("Jedis's cache serves each new value", async ({ skip }) => {
    skip(!succeeds('mvn', '--version'), 'Maven is not installed');
    await runThroughKills([{ open: java('JedisCacheFlow.java') }], cluster, KILLS);
  });
});
