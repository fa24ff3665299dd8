/** `omnikv usage` on a large store in which every key has a prefix of its own. */

import { join } from 'node:path';
import { execaNode } from 'execa';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';

import { cliEnvironment, RUN_JS } from '../support/cli.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';

const KEY_COUNT = Number(process.env.OMNIKV_USAGE_KEYS ?? 3_000_000);
const BATCH_KEYS = 5_000;
/** The scheduler alone can delay a client by this much. */
const NOISE_MS = 100;

/* oxlint-disable no-restricted-properties -- two waits on the same machine are compared */
it('sums millions of keys with progress and a small heap, and delays a client no more than a snapshot', async () => {
  const cluster = new TempCluster();
  onTestFinished(() => cluster.dispose());
  await cluster.ok('init', '--nodes', '1', '--redis');
  await cluster.ok('start');
  const redis = new Redis({ path: join(cluster.directory, 'run/redis.sock') });
  onTestFinished(() => redis.disconnect());
  for (let from = 0; from < KEY_COUNT; from += BATCH_KEYS) {
    await redis.select((from / BATCH_KEYS) % 2);
    await redis.mset(
      Array.from({ length: BATCH_KEYS }, (_, n) => [`user:${from + n}:cart`, 'v']).flat(),
    );
  }
  const run = async (nodeOptions: string[], ...args: string[]) => {
    const command = execaNode(RUN_JS, args, {
      cwd: cluster.directory,
      env: cliEnvironment(),
      nodeOptions,
    });
    let waitMs = 0;
    const probe = async () => {
      const startMs = performance.now();
      await redis.get('probe');
      waitMs = Math.max(waitMs, performance.now() - startMs);
      const { exitCode, signalCode } = command.nodeChildProcess;
      return exitCode !== null || signalCode !== null;
    };
    // `until` pauses between the probes, which would otherwise take the CPU from the command.
    const [result] = await Promise.all([command, until(probe, `the end of ${args[0]}`, Infinity)]);
    return { ...result, waitMs };
  };
  const backup = await run([], 'backup', join(cluster.root, 'backup.omnikv'), '--timeout', '5m');
  const usage = await run(['--max-old-space-size=64'], 'usage');
  process.stdout.write(
    `usage: ${Math.round(usage.durationMs)} ms; longest wait ${Math.round(usage.waitMs)} ms, and ${Math.round(backup.waitMs)} ms in a backup\n`,
  );
  expect(usage.stdout.replaceAll(',', '')).toContain(`\n${KEY_COUNT} keys`);
  expect(usage.stderr).toMatch(/measuring the keys …\n +[\d,]+ keys/);
  expect(usage.waitMs).toBeLessThan(backup.waitMs + NOISE_MS);
}, 1_200_000);
