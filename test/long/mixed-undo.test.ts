import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { execa } from 'execa';
import { expect, it, onTestFinished } from 'vitest';

import { ROOT } from '../style/sources.js';
import { cliEnvironment } from '../support/cli.js';
import { holdAt } from '../support/held-command.js';
import { TempCluster } from '../support/temp-cluster.js';
import { takeSnapshots } from '../support/undo-cluster.js';
import { until } from '../support/until.js';
import { CHAIN_IN_CHORD, CHORD_SIZE, sidekiqJob } from '../tools/undo/job-states.js';

const RELEASE_0_7 = '0a76e47eb7b02af386054a9667513829b2ce677a';
const RELEASE_0_8 = '5d88333b85c9296ba603c1c75f4418da28b55836';

async function startOldCluster(nodeCount: number, release = RELEASE_0_7) {
  const script = pathToFileURL(join(ROOT, 'scripts/support/built-commit.js')).href;
  const { builtCommit } = (await import(script)) as { builtCommit: (commit: string) => string };
  const program = join(builtCommit(release), 'bin/run.js');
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
    const { stderr } = await cluster.run(['undo']);
    expect(stderr).toMatch(/--before \d+/);
    return ['undo', '--before', /.*--before (\d+)/s.exec(stderr)![1]!, '--keep-jobs', '--yes'];
  };
  const contents = async () => [await redis('GET', 'session'), await redis('LLEN', 'queue:mail')];
  await old('init', '--nodes', String(nodeCount), '--redis');
  await old('start', '--timeout', '120s');
  await redis('SET', 'session', 'kept');
  return { cluster, program, old, redis, flushAndPush, proposedUndo, contents };
}

it('one upgraded node suffices to undo a flush that it has led, whichever release leads now', async () => {
  const { cluster, redis, flushAndPush, proposedUndo, contents } = await startOldCluster(3);
  const expectRefusal = async (reason: RegExp): Promise<void> => {
    const { status, stderr } = await cluster.run(['undo', '--dry-run']);
    expect([status, stderr]).toEqual([64, expect.stringMatching(reason)]);
  };
  await cluster.ok('restart', '1');
  await cluster.ok('leader', 'move', '2');
  await redis('FLUSHALL');
  await expectRefusal(/0\.8\.0/);

  await redis('SET', 'session', 'kept');
  await cluster.ok('leader', 'move', '1');
  for (const leader of ['1', '2']) {
    await flushAndPush(leader);
    await cluster.ok('leader', 'move', leader);
    expect(await cluster.json(...(await proposedUndo()))).toMatchObject({
      source: 'nodes',
      jobs: { carried: [{ id: leader }] },
    });
    expect(await contents()).toEqual(['kept', leader]);
    await expectRefusal(/was undone at/);
  }

  // The earlier flushes are still kept, and must not pass for this one.
  await redis('DEL', 'queue:mail');
  await redis('FLUSHALL');
  await expectRefusal(/the leader at that time was older than 0\.8\.0/);
  expect((await cluster.json('undo', '--forget', '--yes')).error?.code).toBe(
    'OMNIKV_UPGRADE_PENDING',
  );
  await cluster.ok('leader', 'move', '1');
  await cluster.ok('undo', '--forget', '--yes');
  await expectRefusal(/forget earlier flushes/);
  await cluster.ok('verify');
}, 900_000);

it('finishes an undo that 0.7.0 has left interrupted', async () => {
  const { cluster, program, old, redis, flushAndPush, proposedUndo, contents } =
    await startOldCluster(1);
  const archiver = old('backup', '../archive', '--follow');
  const ended = archiver.catch(() => undefined);
  onTestFinished(async () => {
    archiver.kill('SIGKILL');
    await ended;
  });
  let said = '';
  for (const stream of [archiver.stdout, archiver.stderr])
    stream.on('data', (chunk: Buffer) => (said += chunk.toString()));
  await until(() => said.includes('is up to date'), 'the archiver');
  const isReported = async () => JSON.stringify(await cluster.json('status')).includes('/archive"');
  await until(isReported, "the archiver's report");
  const interruptAt = async (line: string, ...archive: string[]): Promise<string[]> => {
    const undo = [...(await proposedUndo()), ...archive];
    await (await holdAt(cluster, line, undo, program)).kill();
    return undo;
  };
  const expectResumed = async (undo: string[], ...ids: string[]): Promise<void> => {
    const jobs = { carried: ids.map((id) => ({ id })), left: [] };
    const result = await cluster.json(...undo);
    expect(result, result.error?.message).toMatchObject({ resumed: true, jobs });
  };

  await flushAndPush('found');
  const found = await interruptAt('saved the');
  expect((await cluster.json(...found, '--db', '1')).error?.code).toBe('OMNIKV_CLUSTER_BUSY');
  await expectResumed(found, 'found');

  await flushAndPush('named');
  const named = await interruptAt('saved the', '../archive');
  await cluster.ok('restart');
  await expectResumed(named, 'named');

  // This release would leave the chain, but 0.7.0 has carried it already.
  await flushAndPush('carried');
  await redis(...CHORD_SIZE);
  await redis('LPUSH', 'celery', CHAIN_IN_CHORD);
  await redis('SET', 'bull:idle:id', '7');
  await expectResumed(await interruptAt('carried', '../archive'), 'chain', 'carried');
  expect([...(await contents()), await redis('LLEN', 'celery')]).toEqual(['kept', '3', '1']);
}, 900_000);

it('the kept flushes of 0.8.0 go on after the upgrade, and after a rollback', async () => {
  const { cluster, old, redis } = await startOldCluster(1, RELEASE_0_8);
  const current = (...words: string[]) => cluster.ok(...words);
  const flush = async (db: string, value: string): Promise<string> => {
    await redis('-n', db, 'SET', 'key', value);
    await redis('-n', db, 'FLUSHDB');
    const { undoableFlush } = await cluster.json('status');
    return String((undoableFlush as { index: number }).index);
  };
  const clearCache = () =>
    execa('redis-cli', ['-s', 'run/redis.sock', '-n', '1'], {
      cwd: cluster.directory,
      input: 'SETRANGE page 500 x\nFLUSHDB\n'.repeat(210),
    });
  /** After a snapshot, only the record and the kept files know of the flushes. */
  const switchTo = async (release: typeof old | typeof current): Promise<void> => {
    await takeSnapshots(cluster, [1]);
    await cluster.ok('stop');
    await release('start', '--timeout', '120s');
  };
  const large = 'x'.repeat(5_000);
  const [second, third] = [await flush('2', large), await flush('3', large)];

  await switchTo(current);
  const fourth = await flush('4', 'small');
  await flush('5', large);
  await clearCache();
  await current('undo', '--db', '5', '--dry-run');
  await current('undo', '--before', second, '--yes');
  expect(await redis('-n', '2', 'GET', 'key')).toBe(large);
  expect((await old('undo', '--db', '4', '--dry-run')).stderr).toContain('to bring back');

  await switchTo(old);
  for (const index of [fourth, third]) await old('undo', '--before', index, '--yes');
  expect([await redis('-n', '3', 'GET', 'key'), await redis('-n', '4', 'GET', 'key')]).toEqual([
    large,
    'small',
  ]);
  await expect(old('undo', '--db', '2', '--dry-run')).rejects.toThrow('was undone at');

  // 0.8.0 omits this flush, so the earlier one must not pass for the latest after the next upgrade.
  await flush('5', 'small');
  await clearCache();
  await switchTo(current);
  const { status, stderr } = await cluster.run(['undo', '--db', '5', '--dry-run']);
  expect([status, stderr]).toEqual([64, expect.stringContaining('may not be the latest')]);
}, 900_000);
