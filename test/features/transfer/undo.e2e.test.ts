/** `omnikv undo` finds the flush in an archive, takes back only that, and never guesses for a script. */

import { spawnSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

import { commandLine } from '../../../src/core/base/text.ts';
import { openCatalog } from '../../../src/features/backup/archive/index.ts';
import { storePointer } from '../../../src/features/backup/archive/successor-places.ts';
import { ArchiverProcess } from '../../support/archiver-process.ts';
import { cliEnvironment, RUN_JS } from '../../support/cli.ts';
import { patiently } from '../../support/patient-timeout.ts';
import { discard } from '../../support/kept-backup.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { keepFlushesFor } from '../../support/undo-cluster.ts';
import { wallClockMs } from '../../support/until.ts';

const cluster = new TempCluster();
const archive = cluster.path('archive');
const UNDO = ['undo', 'archive'];
let archiver: ArchiverProcess;

const startArchiver = () => (archiver = new ArchiverProcess(archive, ['--dir', cluster.directory]));

function redis(db: number, ...words: string[]): string {
  const target = ['-s', cluster.path('run', 'redis.sock'), '-n', String(db)];
  return spawnSync('redis-cli', [...target, ...words], { encoding: 'utf8' }).stdout.trim();
}

function onTerminal(input: string, words = UNDO) {
  const command = commandLine([process.execPath, RUN_JS, ...patiently(words)]);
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
  keepFlushesFor(cluster, 0);
  await cluster.ok('start');
  await startArchiver().upToDate();
});
afterAll(async () => {
  await archiver.stop();
  await discard(cluster);
});

it('says so if nothing was flushed, and rejects a file and the archive of another cluster', async () => {
  const { error } = await cluster.json(...UNDO);
  expect(error).toMatchObject({ code: 'OMNIKV_NOT_ARCHIVED' });
  expect(error?.message).toContain('no database was flushed');
  expect((await cluster.run(['undo', '.gitignore'])).stderr).toMatch(
    /import .gitignore .*--replace\n/,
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

it('names a newer list of no known library, whose jobs would leave', async () => {
  redis(1, 'RPUSH', 'huey', 'a job');
  const { notes } = await cluster.json(...UNDO, '--dry-run');
  redis(1, 'DEL', 'huey');
  expect(notes).toContainEqual(expect.stringMatching(/those jobs will not run.*"huey"/));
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

it('neither undo nor why proposes a flush that has been undone', async () => {
  const why = await cluster.ok('why');
  expect(why).toMatch(/FLUSHDB; an undo or import has replaced keys since/);
  // The replacement may have been of other keys, which only the archive shows.
  expect(why.match(/omnikv undo.*/g)).toEqual([expect.stringContaining('--dry-run')]);
  const { error, flushes } = await cluster.json('undo', '--dry-run');
  expect(error?.message).toContain('was undone at');
  expect(flushes).toMatchObject([{ undoneDatabases: [1] }]);
  const before = String((flushes as { index: number }[])[0]!.index);
  const { stderr } = await cluster.run(['undo', '--before', before, '--dry-run']);
  expect(stderr).toContain('undoing it again takes back every write since then');
  expect(stderr).toContain('unchanged: 1 key');
  expect(stderr).not.toMatch(/to set back|0 keys/);
});

it('asks which of the flushes that are not undone', () => {
  for (const job of ['c', 'd']) {
    redis(1, 'RPUSH', 'jobs', job);
    redis(1, 'FLUSHDB');
  }
  expect(onTerminal('y\n').stdout).toMatch(/undone[^]*no flush was chosen/);
  expect(onTerminal('1\n').stdout).toContain('was undone at');
  expect(onTerminal('3\nn\n').stdout).toMatch(/Undo the flush[^]*nothing was replaced/);
  expect(onTerminal('2\ny\n').status).toBe(0);
  expect(redis(1, 'LLEN', 'jobs')).toBe('3');
});

it('offers a terminal to keep the newer jobs, but not after a swap', async () => {
  const push = (db: number, jid: string) =>
    redis(
      db,
      'LPUSH',
      'queue:mail',
      JSON.stringify({ class: 'Work', args: [], queue: 'mail', jid }),
    );
  for (const db of [2, 3]) {
    push(db, 'old');
    redis(db, 'FLUSHDB');
    push(db, 'new');
  }
  const { stdout } = onTerminal('\ny\n', ['undo', '--db', '2']);
  expect(stdout).toMatch(/1 job returns, 1 newer one can be kept[^]*Keep the jobs[^]*carried 1 /);
  expect(redis(2, 'LRANGE', 'queue:mail', '0', '-1')).toMatch(/"new"[^]*"old"/);
  redis(3, 'SWAPDB', '3', '4');
  const { error } = await cluster.json('undo', '--db', '3', '--keep-jobs', '--dry-run');
  expect(error?.message).toContain('database 3 was swapped');
});

it('does not say that a job returns which has never left', async () => {
  const job = JSON.stringify({ class: 'Work', args: [], queue: 'mail', jid: 'waiting' });
  redis(7, 'LPUSH', 'queue:mail', job);
  const time = new Date(await archiver.passed(wallClockMs() + 20)).toISOString();
  redis(7, 'SET', 'later', '1');
  const { stderr } = await cluster.run(['undo', '--db', '7', '--at', time, '--dry-run']);
  expect(stderr).toContain('1 job stays, 0 leave without running');
});

it('counts a key as unchanged only if its value and its TTL are', async () => {
  const write = (changed: string) => {
    for (const [key, value] of Object.entries({ same: '1', changed })) {
      redis(6, 'SET', `string ${key}`, value, 'EXAT', '4000000000');
      redis(6, 'HSET', `hash ${key}`, 'field', value);
      redis(6, 'ZADD', `zset ${key}`, `${value}.5`, 'member');
      redis(6, 'XADD', `stream ${key}`, '1-1', 'field', value);
    }
    redis(6, 'SET', 'ttl', 'value', 'EXAT', `400000${changed}000`);
  };
  write('1');
  redis(6, 'FLUSHDB');
  write('2');
  expect(await cluster.json('undo', '--db', '6', '--dry-run')).toMatchObject({
    replaced: 9,
    unchanged: 4,
  });
});

it('sets all databases back to a time', async () => {
  const time = new Date(await archiver.passed(0)).toISOString();
  redis(0, 'DEL', 'later');
  redis(5, 'SET', 'new', '1');
  expect(await cluster.json(...UNDO, '--at', time, '--yes')).toMatchObject({ flush: null });
  expect([redis(0, 'GET', 'later'), redis(5, 'EXISTS', 'new')]).toEqual(['1', '0']);
});

it('git adds no file of keygen, the undo or the backups, but an export', async () => {
  const git = (...words: string[]) =>
    spawnSync('git', words, { cwd: cluster.directory, env: cliEnvironment(), encoding: 'utf8' });
  const added = () => git('ls-files', '--others', '--exclude-standard').stdout.split('\n');
  git('init', '-q');
  const before = added();
  await cluster.ok('keygen', 'backup.key');
  mkdirSync(cluster.path('out'));
  const { changes } = await cluster.json('entries', 'archive', '--flushes');
  const undo = [...UNDO, '--before', String((changes as { index: number }[])[0]!.index), '--yes'];
  await cluster.ok(...undo);
  await cluster.ok(...undo, '--save', 'out');
  await cluster.ok('backup', 'plain.omnikv');
  await cluster.ok('backup', 'encrypted.omnikv', '--key-file', 'backup.key');
  await cluster.ok('export', '--output', 'mine.jsonl');
  const other = new ArchiverProcess(cluster.path('other'), ['--dir', cluster.directory]);
  await other.upToDate().finally(() => other.stop());
  expect(added().filter((name) => !before.includes(name))).toEqual([
    'mine.jsonl',
    'out/.gitignore',
  ]);
});
