/**
 * Runs the commands that the refusals of `undo` print, and checks the data. Each undo selects
 * database 1, so a command that has lost an argument takes a later write out of database 2.
 */

import { cpSync, readFileSync, renameSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';

import { MAX_RECORDED_CHANGES } from '../../../src/core/base/limits.ts';
import { SETTINGS_DATABASE } from '../../../src/core/store/kv/model/format-constants.ts';
import { piecesOf } from '../../../src/core/store/kv/redis/snapshot-parts.ts';
import { SnapshotEncoder } from '../../../src/core/store/wire/snapshot-codec.ts';
import { backupSource } from '../../../src/features/backup/snapshots/index.ts';
import { openCatalog } from '../../../src/features/backup/archive/index.ts';
import { ArchiverProcess } from '../../support/archiver-process.ts';
import type { CliResult } from '../../support/cli.ts';
import { holdAt } from '../../support/held-command.ts';
import { filledIn, printedIn } from '../../support/printed-command.ts';
import { discard } from '../../support/kept-backup.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import {
  keepFlushesFor,
  onTerminal,
  snapshotsOf,
  takeSnapshots,
} from '../../support/undo-cluster.ts';
import { until, wallClockMs } from '../../support/until.ts';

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

/** Copies a backup, with a syntax error in the library `shop`. */
async function breakLibrary(from: string, to: string): Promise<void> {
  const source = await backupSource(from);
  const encoder = new SnapshotEncoder(source.snapshotIdx);
  const chunks = Array.from(source.parts(), (part) => {
    if (part.kind !== 'redisKeys' || part.db !== SETTINGS_DATABASE)
      return Buffer.from(encoder.encode(part));
    const text = JSON.stringify([...piecesOf(part)]).replace('function() end', 'function() ???');
    return Buffer.from(encoder.encode({ ...part, pieces: JSON.parse(text) as typeof part.pieces }));
  });
  source.close();
  writeFileSync(to, Buffer.concat([...chunks, encoder.end()]));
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
  [one, two] = [
    new Redis({ path, maxRetriesPerRequest: null, db: 1 }),
    new Redis({ path, maxRetriesPerRequest: null, db: 2 }),
  ];
  for (const redis of [one, two]) redis.on('error', () => undefined);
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
  await discard(cluster);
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

describe('with only the nodes, the advice restores only the selection', () => {
  beforeEach(async () => void (await cluster.ok('undo', '--forget', '--yes')));

  /** Writes a backup that is named after the test, and returns the snapshot that only the flush needs. */
  async function flushAfterBackup(): Promise<string> {
    await cluster.ok('backup', round);
    const snapshot = snapshotsOf(cluster, 1).at(-1)!;
    await flush();
    await takeSnapshots(cluster, [1]);
    return snapshot;
  }

  it.each<[string, (snapshot: string) => unknown]>([
    ['made them forget', () => cluster.ok('undo', '--forget', '--yes')],
    ['were deleted', (snapshot) => rmSync(snapshot)],
    ['no node could send', (snapshot) => truncateSync(snapshot, 40)],
  ])('the keys are gone: %s', async (reason, lose) => {
    const snapshot = await flushAfterBackup();
    const words = await proposal('undo', '--db', '1');
    await lose(snapshot);
    // A node checks only now and then whether its kept files exist.
    const refusal = await until(async () => {
      const result = await refused(...words);
      return result.stderr.includes(reason) && result;
    }, reason);
    await confirm(filledIn(printedIn(refusal, /backup file/), { FILE: round }));
  });

  it('the keys cannot be read for a while', async () => {
    const snapshot = await flushAfterBackup();
    const bytes = readFileSync(snapshot);
    truncateSync(snapshot, 40);
    const refusal = await refused(...(await proposal('undo', '--db', '1')));
    writeFileSync(snapshot, bytes);
    await cluster.ok(...printedIn(refusal, /Then/));
  });

  it('the record after the flush is incomplete', async () => {
    await flush();
    await one.pipeline().select(3).set('swapped', '1').select(1).exec();
    for (let count = 0; count < MAX_RECORDED_CHANGES; count++) await one.swapdb(3, 4);
    await confirm(printedIn(await refused('undo', '--db', '1', '--yes'), /still missing/));
  });

  it('a flush arrives while --forget asks', async () => {
    const refusal = await onTerminal(cluster, 'y\n', ['undo', '--forget'], flush);
    await cluster.ok(...(await proposal('undo', '--db', '1')));
    const { stdout } = await onTerminal(cluster, 'y\n', printedIn(refusal, /omnikv undo/));
    expect(stdout).toContain('forgot 1 flush');
  });

  it('a person has chosen no flush', async () => {
    await flush();
    await one.set('flushed', 'again');
    await flush();
    const refusal = await onTerminal(cluster, '\n', ['undo', '--db', '1']);
    expect(await one.get('flushed')).toBeNull();
    await onTerminal(cluster, '1\ny\n', printedIn(refusal, /omnikv undo/));
  });
});

describe('with only an archive, the advice restores only the selection', () => {
  beforeAll(async () => {
    keepFlushesFor(cluster, 0);
    await cluster.ok('restart');
    await startArchiver();
  });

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
    await cluster.ok(...(await proposal('undo', '--db', '1', '--no-keep-jobs')));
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
    const words = printedIn(
      await onTerminal(cluster, '', ['undo', '--db', '1', '--yes']),
      /--before/,
    );
    const { stdout } = await onTerminal(cluster, 'y\n', words);
    expect(stdout, stdout).toMatch(/Undo the flush\?.*replaced all keys/s);
  });

  it('the archive is that of another cluster', async () => {
    cpSync(join(import.meta.dirname, '../../fixtures/archive-1'), cluster.path('foreign'), {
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

  it('the archive is ahead of a cluster that runs on an older copy of its disk', async () => {
    await flush();
    await archived();
    await cluster.ok('stop');
    cpSync(cluster.path('data'), cluster.path('older'), { recursive: true });
    await cluster.ok('start');
    for (let count = 0; count < 100; count++) await two.incr('lost');
    await archived();
    await archiver!.stop('SIGTERM');
    await cluster.ok('stop');
    rmSync(cluster.path('data'), { recursive: true });
    renameSync(cluster.path('older'), cluster.path('data'));
    await cluster.ok('start');
    const refusal = await refused('undo', archive, '--db', '1', '--keep-jobs');
    const { changes } = await cluster.json(...printedIn(refusal, /List its flushes/));
    const INDEX = String((changes as { index: number }[]).at(-1)!.index);
    await confirm(filledIn(printedIn(refusal, /INDEX/), { INDEX }));
  });

  it('the state has a function library that this release cannot load', async () => {
    await two.set('later', round);
    await two.del('filler');
    await one.function('LOAD', "#!lua name=shop\nredis.register_function('f', function() end)");
    await cluster.ok('backup', 'intact');
    await cluster.ok('stop');
    await breakLibrary(cluster.path('intact'), cluster.path('broken'));
    await cluster.ok('restore', 'broken', '--force');
    await cluster.ok('start');
    await startArchiver(cluster.path('second'));
    const { version } = await cluster.json('put', 'mistake', '1');
    await flush();
    // The undo of a flush leaves the libraries alone, so they cannot prevent it.
    await cluster.ok('undo', 'second', '--dry-run');
    const refusal = await refused('undo', 'second', '--before', String(version), '--yes');
    await confirm(printedIn(refusal, /--skip-unsupported/));
    expect((await cluster.run(['get', 'mistake'])).stdout).toBe('');
  });
});
