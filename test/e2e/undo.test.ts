/** `omnikv undo` finds the flush, takes back only that, and never guesses for a script. */

import { spawnSync } from 'node:child_process';
import { appendFileSync, mkdirSync, symlinkSync } from 'node:fs';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

import { commandLine } from '../../src/core/base/text.js';
import { openCatalog } from '../../src/core/tools/archive/index.js';
import { storePointer } from '../../src/core/tools/archive/successor-places.js';
import { ArchiverProcess } from '../support/archiver-process.js';
import { cliEnvironment, RUN_JS } from '../support/cli.js';
import { patiently } from '../support/patient-timeout.js';
import { TempCluster } from '../support/temp-cluster.js';

const cluster = new TempCluster();
const archive = cluster.path('archive');
const UNDO = ['undo', 'archive'];
let archiver: ArchiverProcess;

const startArchiver = () => (archiver = new ArchiverProcess(archive, ['--dir', cluster.directory]));

function redis(db: number, ...words: string[]): string {
  const target = ['-s', cluster.path('run', 'redis.sock'), '-n', String(db)];
  return spawnSync('redis-cli', [...target, ...words], { encoding: 'utf8' }).stdout.trim();
}

function onTerminal(input: string) {
  const command = commandLine([process.execPath, RUN_JS, ...patiently(UNDO)]);
  const options = {
    cwd: cluster.directory,
    env: cliEnvironment(),
    input,
    encoding: 'utf8',
  } as const;
  return spawnSync('script', ['-qec', command, '/dev/null'], options);
}

beforeAll(async () => {
  await cluster.ok('init', '--nodes', '1', '--redis');
  await cluster.ok('start');
  await startArchiver().upToDate();
});
afterAll(async () => {
  await archiver.stop();
  await cluster.dispose();
});

it('says so if nothing was flushed, and rejects a file and the archive of another cluster', async () => {
  const { error } = await cluster.json(...UNDO);
  expect(error).toMatchObject({ code: 'OMNIKV_NOT_ARCHIVED' });
  expect(error?.message).toContain('no database was flushed');
  expect((await cluster.run(['undo', '.gitignore'])).stderr).toContain(
    'import .gitignore --replace',
  );
  const other = new TempCluster();
  onTestFinished(() => other.dispose());
  await other.startWithSteadyLeader(1);
  const wrong = await other.json('undo', archive, '--at', '1s ago', '--yes');
  expect(wrong.error?.code).toBe('OMNIKV_WRONG_CLUSTER');
});

it('waits for a flush that the archive lacks, and never proposes an older state instead', async () => {
  redis(1, 'RPUSH', 'jobs', 'a', 'b');
  await archiver.stop('SIGTERM');
  const password = await cluster.ok('access', 'password', 'shop', '--role', 'writer');
  redis(1, '--user', 'shop', '--pass', password, 'FLUSHDB');
  redis(0, 'SET', 'later', '1');
  const { error } = await cluster.json(...UNDO, '--dry-run', '--wait', '1ms');
  expect(error?.message).toContain('the undo needs entry');
  const named = await cluster.json(...UNDO, '--dry-run', '--wait', '1ms', '--history', '1');
  expect(named.error?.message).toContain('the undo needs entry');
  const why = await cluster.ok('why');
  expect(why).toContain('the Redis user shop ran FLUSHDB');
  expect(why).toContain(`omnikv undo ${archive}`);
  startArchiver();
  expect(await cluster.json(...UNDO, '--dry-run')).toMatchObject({
    flush: { user: 'shop', databases: [1] },
    added: 1,
    removed: 0,
  });
});

it("finds the cluster's own archive in a location that continues after a restore", async () => {
  const clusterId = (await openCatalog(archive)).clusterId!;
  await storePointer(cluster.path('continued'), { clusterId, isBeside: false }, {});
  symlinkSync(archive, cluster.path('continued', clusterId));
  expect(await cluster.json('undo', 'continued', '--dry-run')).toMatchObject({ added: 1 });
});

it('gives a script the command with the moment, which leaves the other databases alone', async () => {
  const { error } = await cluster.json(...UNDO, '--yes');
  expect(error?.code).toBe('OMNIKV_USAGE');
  expect(redis(1, 'LLEN', 'jobs')).toBe('0');
  const words = error!.suggestions[0]!.split(' ').slice(1);
  expect(await cluster.run(words)).toMatchObject({ status: 0 });
  expect([redis(1, 'LLEN', 'jobs'), redis(0, 'GET', 'later')]).toEqual(['2', '1']);
});

it('asks which of several flushes, and warns about one that was undone', () => {
  redis(1, 'RPUSH', 'jobs', 'c');
  redis(1, 'FLUSHDB');
  expect(onTerminal('y\n').stdout).toContain('no flush was chosen');
  const declined = onTerminal('1\nn\n').stdout;
  expect(declined).toContain('may have been undone already');
  expect(declined).toMatch(/the cluster loses[^]*is saved in[^]*nothing was replaced/);
  expect(onTerminal('2\ny\n').status).toBe(0);
  expect(redis(1, 'LLEN', 'jobs')).toBe('3');
});

it('sets all databases back to a time', async () => {
  const time = new Date(await archiver.passed(0)).toISOString();
  redis(0, 'DEL', 'later');
  redis(5, 'SET', 'new', '1');
  expect(await cluster.json(...UNDO, '--at', time, '--yes')).toMatchObject({ flush: null });
  expect([redis(0, 'GET', 'later'), redis(5, 'EXISTS', 'new')]).toEqual(['1', '0']);
});

it('keygen and the undo warn only about a file that git would add', async () => {
  const warns = async (...words: string[]) =>
    (await cluster.run(words)).stderr.includes('git does not ignore');
  expect(await warns('keygen', 'outside.key')).toBe(false);
  spawnSync('git', ['init', '-q'], { cwd: cluster.directory, env: cliEnvironment() });
  appendFileSync(cluster.path('.gitignore'), 'ignored.key\n');
  expect(await warns('keygen', 'ignored.key')).toBe(false);
  expect(await warns('keygen', 'backup.key')).toBe(true);
  mkdirSync(cluster.path('out'));
  const { changes } = await cluster.json('entries', 'archive', '--flushes');
  const undo = [...UNDO, '--before', String((changes as { index: number }[])[0]!.index), '--yes'];
  expect(await warns(...undo)).toBe(false);
  expect(await warns(...undo, '--save', 'out')).toBe(true);
});
