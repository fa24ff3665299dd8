/** An undo keeps its progress in the cluster, so a half-finished one is data that must keep opening. */

import { join } from 'node:path';
import { execa } from 'execa';
import { expect, it, onTestFinished } from 'vitest';

import { cliEnvironment } from '../support/cli.ts';
import { holdAt } from '../support/held-command.ts';
import { releasedBuild } from '../support/released-build.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';
import { CHAIN_IN_CHORD, CHORD_SIZE, sidekiqJob } from '../features/transfer/undo/job-states.ts';

const RELEASE_0_7 = '0a76e47eb7b02af386054a9667513829b2ce677a';

async function startOldCluster() {
  const program = join(await releasedBuild(RELEASE_0_7), 'bin/run.js');
  const cluster = new TempCluster('c');
  onTestFinished(() => cluster.dispose());
  const options = { cwd: cluster.directory, env: cliEnvironment(), extendEnv: false };
  const old = (...words: string[]) => execa(process.execPath, [program, ...words], options);
  const redis = async (...words: string[]) =>
    (await execa('redis-cli', ['-e', '-s', 'run/redis.sock', ...words], options)).stdout;
  const flushAndPush = async (id: string): Promise<void> => {
    await redis('FLUSHALL');
    await redis('RPUSH', 'queue:mail', sidekiqJob(id));
  };
  const proposedUndo = async (): Promise<string[]> => {
    const { stderr } = await execa(process.execPath, [program, 'undo', '../archive'], {
      ...options,
      reject: false,
    });
    expect(stderr).toMatch(/--before \d+/);
    return [
      'undo',
      '../archive',
      '--before',
      /.*--before (\d+)/s.exec(stderr)![1]!,
      '--keep-jobs',
      '--yes',
    ];
  };
  const contents = async () => [await redis('GET', 'session'), await redis('LLEN', 'queue:mail')];
  await old('init', '--nodes', '1', '--redis');
  await old('start', '--timeout', '120s');
  await redis('SET', 'session', 'kept');
  return { cluster, program, old, redis, flushAndPush, proposedUndo, contents };
}

it.for(['saved the', 'carried'])(
  'finishes an undo that 0.7.0 has left interrupted after the line "%s"',
  { timeout: 900_000 },
  async (line) => {
    const { cluster, program, old, redis, flushAndPush, proposedUndo, contents } =
      await startOldCluster();
    const archiver = old('backup', '../archive', '--follow');
    const ended = archiver.catch(() => undefined);
    const stopArchiver = async () => {
      archiver.kill('SIGTERM');
      await ended;
    };
    onTestFinished(stopArchiver);
    let said = '';
    for (const stream of [archiver.stdout, archiver.stderr])
      stream.on('data', (chunk: Buffer) => (said += chunk.toString()));
    await until(() => said.includes('is up to date'), 'the archiver');
    await flushAndPush('newer');
    // This release would leave the chain, but 0.7.0 may have carried it already.
    const hasChain = line === 'carried';
    if (hasChain) {
      await redis(...CHORD_SIZE);
      await redis('LPUSH', 'celery', CHAIN_IN_CHORD);
    }
    const undo = await proposedUndo();
    await (await holdAt(cluster, line, undo, program)).kill();
    await stopArchiver();

    await cluster.ok('stop');
    await cluster.ok('start', '--backup', '../archive');
    const carried = (hasChain ? ['chain', 'newer'] : ['newer']).map((id) => ({ id }));
    const result = await cluster.json(...undo);
    expect(result, result.error?.message).toMatchObject({
      resumed: true,
      jobs: { carried, left: [] },
    });
    expect(await contents()).toEqual(['kept', '1']);
  },
);
