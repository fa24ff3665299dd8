/** A node and its gateway stay within a container's memory while the sizes of values change (R13). */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execaNode } from 'execa';
import { expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../bench/ports.ts';
import { MALLOC_ENVIRONMENT } from '../../src/core/base/platform/memory/start-flags.ts';
import { ROOT } from '../style/sources.ts';
import { RunProcess } from '../support/run-process.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';

const LIMIT_BYTES = 768 * 2 ** 20;
const TIMEOUT_MS = 600_000;
const SUPPORT = join(ROOT, 'test/support');

function heldBytesOf(osPid: number): number {
  return 1_024 * Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${osPid}/status`, 'utf8'))![1]);
}

it(
  'stays below nine tenths of the limit, and an emptied store accepts as much as a new one',
  async () => {
    const cluster = new TempCluster();
    await cluster.ok('init', '--nodes', '1');
    const [port] = await freePorts(1);
    const options = `--require ${JSON.stringify(join(SUPPORT, 'memory-limit.cjs'))}`;
    const node = new RunProcess(['--http', '127.0.0.1:0', '--redis', `127.0.0.1:${port}`], {
      cwd: cluster.directory,
      environment: {
        // The unit adds these where `run` cannot.
        ...MALLOC_ENVIRONMENT,
        NODE_OPTIONS: options,
        OMNIKV_NODE_OPTIONS: options,
        OMNIKV_TEST_MEMORY_BYTES: String(LIMIT_BYTES),
      },
    });
    onTestFinished(async () => {
      await node.stop('SIGTERM');
      await cluster.dispose();
    });
    await node.readiness(200);
    const osPid = node.child.pid!;
    const gateway = Number.parseInt(
      readFileSync(`/proc/${osPid}/task/${osPid}/children`, 'utf8'),
      10,
    );
    let peakBytes = 0;
    const sampler = setInterval(() => {
      peakBytes = Math.max(peakBytes, heldBytesOf(osPid) + heldBytesOf(gateway));
    }, 20);
    onTestFinished(() => clearInterval(sampler));
    /** Returns how many commands of the last step succeeded. */
    const load = async (steps: string): Promise<number> => {
      const words = [cluster.path('run', 'redis.sock'), ...steps.split(' ')];
      const { stdout } = await execaNode(join(SUPPORT, 'memory-load.mjs'), words);
      return (JSON.parse(stdout.split('\n').at(-1)!) as { accepted: number }).accepted;
    };

    const newCount = await load('select:1 zeros:8000');
    await load(
      'flush binary:50000:1000 delete select:1 text:15000 expire delete:2 zeros:3000 flush',
    );
    // A snapshot in progress may still hold the flushed values.
    await until(
      async () => (await load('select:1 zeros:8000')) >= 0.99 * newCount,
      'the whole budget',
      TIMEOUT_MS / 2,
    );
    await load('flush select:1 text:5000000:12 overwrite get zeros:8000 publish:4000000:10');
    expect(peakBytes).toBeLessThan(0.9 * LIMIT_BYTES);
  },
  TIMEOUT_MS,
);
