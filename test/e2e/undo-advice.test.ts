/**
 * Runs the commands that the refusals of `undo` print, and checks the data. Each undo selects
 * database 1, so a command that has lost an argument takes a later write out of database 2.
 */

import { cpSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { Redis } from 'ioredis';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';

import { commandLine } from '../../src/core/base/text.js';
import { openCatalog } from '../../src/core/tools/archive/index.js';
import { ArchiverProcess } from '../support/archiver-process.js';
import { cliEnvironment, RUN_JS, type CliResult } from '../support/cli.js';
import { holdAt } from '../support/held-command.js';
import { patiently } from '../support/patient-timeout.js';
import { filledIn, printedIn } from '../support/printed-command.js';
import { TempCluster } from '../support/temp-cluster.js';
import { wallClockMs } from '../support/until.js';

const cluster = new TempCluster();
const archive = cluster.path("ada's archive #1");
let archiver: ArchiverProcess | undefined;
let one: Redis;
let two: Redis;
let round = '';

async function startArchiver(path = archive): Promise<void> {
  archiver = new ArchiverProcess(path, ['--dir', cluster.directory, '--interval', '100ms']);
  await archiver.upToDate();
}

async function archived(): Promise<void> {
  const nowMs = wallClockMs();
  await cluster.ok('incr', 'ticks');
  await archiver!.passed(nowMs);
}

async function refused(...words: readonly string[]): Promise<CliResult> {
  const result = await cluster.run(words);
  expect(result.status, result.stderr).not.toBe(0);
  return result;
}

/** A replacement shows its effect first, and then prints the command that confirms it. */
async function confirm(words: readonly string[]): Promise<void> {
  await cluster.ok(...printedIn(await refused(...words), /--yes$/));
}

async function onTerminal(input: string, words: readonly string[]) {
  const command = commandLine([process.execPath, RUN_JS, ...patiently(words)]);
  const options = {
    cwd: cluster.directory,
    env: cliEnvironment(),
    extendEnv: false,
    input,
    reject: false,
  };
  const { stdout } = await execa('script', ['-qec', command, '/dev/null'], options);
  return { stdout, stderr: '' };
}

async function flush(): Promise<void> {
  await one.flushdb();
  await two.set('later', round);
}

/** The command for the flush that came last. */
async function proposal(...words: readonly string[]): Promise<string[]> {
  const result = await refused(...words);
  return printedIn({ ...result, stderr: result.stderr.trim().split('\n').at(-1)! }, /--before/);
}

beforeAll(async () => {
  await cluster.ok('init', '--nodes', '1', '--redis');
  await cluster.ok('start');
  const path = cluster.path('run', 'redis.sock');
  [one, two] = [new Redis({ path, db: 1 }), new Redis({ path, db: 2 })];
});
beforeEach(async ({ task }) => {
  round = task.name;
  await one.set('flushed', round);
});
afterEach(async () => {
  expect([await one.get('flushed'), await two.get('later')]).toEqual([round, round]);
});
afterAll(async () => {
  for (const redis of [one, two]) redis.disconnect();
  await archiver?.stop();
  await cluster.dispose();
});

describe('without an archive, the advice restores only the selection', () => {
  it.each([
    ['no archive', []],
    ['a backup instead', ['a backup instead']],
  ])('%s', async (file, args) => {
    await cluster.ok('backup', file);
    await flush();
    const refusal = await refused('undo', ...args, '--db', '1', '--at', '1s ago', '--yes');
    await confirm(filledIn(printedIn(refusal, /backup file/), { FILE: file }));
  });
});

describe('with an archive, the advice restores only the selection', () => {
  beforeAll(() => startArchiver());

  it('nothing was flushed', async () => {
    await archived();
    const time = new Date(wallClockMs()).toISOString();
    await archived();
    await one.del('flushed');
    await two.set('later', round);
    await archived();
    const refusal = await refused('undo', '--db', '1', '--yes');
    const search = filledIn(printedIn(refusal, /entries/), { KEY: 'flushed' });
    expect(await cluster.ok(...search)).toContain('db 1');
    await confirm(filledIn(printedIn(refusal, /--at/), { '10m ago': time }));
  });

  it('a script has named no moment', async () => {
    await flush();
    await cluster.ok(...(await proposal('undo', archive, '--db', '1')));
  });

  it('the flush has been undone, and a job is to be carried', async () => {
    await flush();
    await one.sadd('queues', 'mail');
    const job = JSON.stringify({ class: 'Mail', args: [], queue: 'mail', jid: 'a'.repeat(24) });
    await one.lpush('queue:mail', job);
    await cluster.ok(...(await proposal('undo', '--db', '1')));
    expect(await one.llen('queue:mail')).toBe(0);
    const carry = printedIn(await refused('undo', '--db', '1'), /--keep-jobs/);
    await confirm((await proposal(...carry)).filter((word) => word !== '--yes'));
    expect(await one.lrange('queue:mail', 0, -1)).toEqual([job]);
    // A queue would add a question to every later undo.
    await one.del('queues', 'queue:mail');
  });

  it('the databases of a flush were not undone together', async () => {
    await one.flushall();
    await cluster.ok(...(await proposal('undo', '--db', '2')));
    await two.set('later', round);
    const words = await proposal('undo', '--db', '1');
    const moment = words.slice(words.indexOf('--before'));
    await cluster.ok(...printedIn(await refused('undo', ...moment, '--keep-jobs'), /database 1:/));
  });

  it('the keys of an interrupted replacement are not saved yet', async () => {
    await flush();
    await one.set('replaced', 'yes');
    const words = await proposal('undo', '--db', '1');
    await (await holdAt(cluster, 'replaced all keys', words)).kill();
    const save = printedIn(await refused(...words, '--only', 'x'), /--save/);
    await cluster.ok(...filledIn(save, { FILE: 'saved' }));
    expect(await cluster.ok('export', 'saved')).toContain('"replaced"');
  });

  it('those keys are discarded', async () => {
    await flush();
    const words = await proposal('undo', '--db', '1');
    await (await holdAt(cluster, 'replaced all keys', words)).kill();
    await cluster.ok(...printedIn(await refused(...words, '--only', 'x'), /--discard/));
  });

  it('a person has said --yes too early, and is asked about the moment that the advice adds', async () => {
    await flush();
    const words = printedIn(await onTerminal('', ['undo', '--db', '1', '--yes']), /--before/);
    const { stdout } = await onTerminal('y\n', words);
    expect(stdout, stdout).toMatch(/Replace the selection\?.*replaced all keys/s);
  });

  it('the archive is that of another cluster', async () => {
    cpSync(join(import.meta.dirname, '../fixtures/archive-1'), cluster.path('foreign'), {
      recursive: true,
    });
    await two.set('later', round);
    await confirm(printedIn(await refused('undo', 'foreign', '--db', '0', '--yes'), /on purpose/));
    expect(await cluster.ok('get', 'note')).toBe('last');
  });

  it('the archive cannot be read here', async () => {
    await flush();
    await archived();
    await archiver!.stop('SIGTERM');
    renameSync(archive, cluster.path('away'));
    const refusal = await refused('undo', '--db', '1');
    renameSync(cluster.path('away'), archive);
    await startArchiver();
    await cluster.ok(...(await proposal(...printedIn(refusal, /archiver's user/))));
  });

  it('the archiver has stopped, and is started again', async () => {
    await archiver!.stop('SIGTERM');
    await flush();
    const refusal = await refused('undo', '--db', '1', '--wait', '1ms');
    await startArchiver();
    await cluster.ok(...(await proposal(...printedIn(refusal, /Then/))));
  });

  it('the archiver has stopped for good', async () => {
    await archived();
    await archiver!.stop('SIGTERM');
    await flush();
    const refusal = await refused('undo', '--db', '1', '--wait', '1ms', '--yes');
    await confirm(printedIn(refusal, /last state/));
  });

  it('the flush is in a gap', async () => {
    await startArchiver();
    await archived();
    await archiver!.stop('SIGTERM');
    const { toIdx } = (await openCatalog(archive)).contents.ranges.at(-1)!;
    await flush();
    await cluster.ok('backup', '--no-archive');
    const hasLog = async () =>
      Number(/^omnikv_compacted_index (\d+)/m.exec(await cluster.ok('metrics'))![1]) <= toIdx;
    while (await hasLog()) await two.set('filler', Buffer.alloc(4_000_000, round));
    await startArchiver();
    const refusal = await refused('undo', '--db', '1', '--before', String(toIdx), '--yes');
    await confirm(printedIn(refusal, /state before it/));
  });
});
