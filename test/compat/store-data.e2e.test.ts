/** The directories, backups, archives and exports of every release open with all their keys and TTLs. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';

import { connectToCluster, findCluster } from '../../src/core/cluster/index.ts';
import { CLUSTER_FEATURES } from '../../src/features/cluster.ts';
import { runWrites, unitOf } from '../../src/features/redis/key-readers/index.ts';
import { CommandHost } from '../support/command-host.ts';
import { untilHandedOver } from '../support/earlier-hand-over.ts';
import { patiently } from '../support/patient-timeout.ts';
import { releasedCommand } from '../support/released-build.ts';
import { IS_WHOLE_SWEEP } from '../support/sweep.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { until, wallClockMs } from '../support/until.ts';
import { contentsOf, differingKeys, expectContents, recordedContents } from './contents.ts';
import { copyOf, RELEASES, startIn, type Release } from './recorded-data.ts';

vi.setConfig({ testTimeout: 600_000 });

function keyFlags({ keyFile }: Release): string[] {
  return keyFile === undefined ? [] : ['--key-file', keyFile];
}

/** Without the flag, the age of a file would end the TTLs of a release that had no absolute deadlines. */
function ttlFlags({ lacksClock }: Release): string[] {
  return lacksClock ? ['--keep-deadlines'] : [];
}

async function withGateway<Result>(
  copy: TempCluster,
  dir: string,
  use: (redis: Redis) => Promise<Result>,
): Promise<Result> {
  const redis = new Redis({ path: copy.path(dir, 'run/redis.sock') });
  return await use(redis).finally(() => redis.disconnect());
}

async function expectLogins(copy: TempCluster, dir: string, { logins = [] }: Release) {
  for (const [user, password] of logins) {
    const reply = await withGateway(copy, dir, (redis) => {
      // A busy node asks the client to try again while it hashes a password.
      const logIn = () =>
        redis
          .auth(user, password)
          .catch(({ message }) => !message.startsWith('LOADING') && message);
      return until(logIn, `the login of ${user}`);
    });
    expect(reply).toBe('OK');
  }
}

async function expectServedLevel(copy: TempCluster, dir: string): Promise<void> {
  const { level } = JSON.parse(await copy.okOnce('upgrade', '--json', '--dir', dir));
  expect(level).toBeGreaterThanOrEqual(8);
}

/** The clusters from 0.8.0 on run their own archiver, and older archives need one in the foreground. */
async function continueArchive(copy: TempCluster, release: Release): Promise<void> {
  const { archive } = release;
  if (archive === undefined) return;
  const words = [archive, ...keyFlags(release)];
  if (!existsSync(copy.path('cluster/config/backup.toml'))) {
    const key = release.keyFile === undefined ? [] : ['--backup-key-file', release.keyFile];
    await copy.ok(
      'start',
      '--dir',
      'cluster',
      '--backup',
      archive,
      '--backup-keep',
      '3650d',
      ...key,
    );
  }
  await until(async () => (await copy.ok('export', ...words)).includes('"later"'), 'a new key');
  expect(await copy.json('entries', ...words, '--check')).toMatchObject({
    ranges: [{}],
    problems: [],
  });
}

describe.each(RELEASES)('release $commit', (release) => {
  const { commit, backups = [], archive, flushIdx } = release;

  it('its cluster serves, takes writes, continues its archive and restarts', async () => {
    const copy = copyOf(commit);
    const run = (...words: string[]) => copy.ok(...words, '--dir', 'cluster');
    await run('verify', '--files');
    await startIn(copy, 'cluster');
    expectContents(commit, 'cluster', await run('export'));
    await expectLogins(copy, 'cluster', release);
    await run('put', 'later', '1');
    await expectServedLevel(copy, 'cluster');
    await continueArchive(copy, release);
    await run('del', 'later');
    await run('wait', '--for', 'synced');
    await run('verify');
    await run('stop');
    expectContents(
      commit,
      'cluster',
      await copy.ok('export', '--from', 'cluster/data', ...ttlFlags(release)),
    );
  });

  it.for(backups)('its backup %s can be exported and restored', async (file) => {
    const copy = copyOf(commit);
    const flags = [...keyFlags(release), ...ttlFlags(release)];
    expectContents(commit, file, await copy.ok('export', file, ...flags));
    const hasUsers =
      release.logins !== undefined && file.startsWith('level') && !release.lacksClock;
    const users = hasUsers ? ['--keep-users', '--redis'] : [];
    await copy.ok('restore', file, ...flags, ...users, '--nodes', '1', '--dir', 'new');
    await startIn(copy, 'new');
    expectContents(commit, file, await copy.ok('export', '--dir', 'new'));
    if (hasUsers) await expectLogins(copy, 'new', release);
    await copy.ok('put', 'later', '1', '--ttl', '1h', '--dir', 'new');
    await expectServedLevel(copy, 'new');
  });

  it.for(archive === undefined ? [] : [archive])(
    'its %s can be read and restored',
    async (place) => {
      const copy = copyOf(commit);
      const words = [place, ...keyFlags(release)];
      expect(await copy.json('entries', ...words, '--check')).toMatchObject({ problems: [] });
      expectContents(commit, 'archive', await copy.ok('export', ...words));
      const moment = flushIdx === undefined ? [] : ['--before', String(flushIdx)];
      await copy.ok('restore', ...words, ...moment, '--nodes', '1', '--dir', 'new');
      await startIn(copy, 'new');
      const source = flushIdx === undefined ? 'archive' : 'archive before its flush';
      expectContents(commit, source, await copy.ok('export', '--dir', 'new'));
    },
  );
});

describe('an import into an empty store', () => {
  const target = new TempCluster();
  beforeAll(async () => {
    await target.ok('init', '--nodes', '1');
    await target.ok('start');
  });
  afterAll(() => target.dispose());

  it.for(
    RELEASES.flatMap((release) => (release.exports ?? []).map((file) => ({ ...release, file }))),
  )('has all keys of the export $file of release $commit', async ({ file, ...release }) => {
    const cluster = findCluster({ features: CLUSTER_FEATURES, directory: target.directory });
    const client = await connectToCluster(cluster);
    const flushes = [unitOf(0, [['FLUSHALL']]), unitOf(0, [['FUNCTION', 'FLUSH']])];
    await runWrites(client, flushes, { deadlineMs: 90_000 }).finally(() => client.close());
    expect(await target.ok('export')).toBe('');

    const key = file.endsWith('.age') ? keyFlags(release) : [];
    await copyOf(release.commit).ok('import', file, ...key, '--dir', target.directory);
    // Older lines hold what was left of each TTL, so the deadlines depend on the day of the import.
    const nowMs = file.includes('.ndjson') && !release.hasDatedLines ? 0 : wallClockMs();
    expectContents(release.commit, file, await target.ok('export'), nowMs);
  });
});

const STAGGERED = RELEASES.filter(
  ({ commit }) => IS_WHOLE_SWEEP || ['35b0596', '38d8db21'].includes(commit),
);

/** Release 0.10.0 is the last that serves at the levels below 8, so it can continue an old log as it is. */
function continuerOf(commit: string): string {
  const older = RELEASES.slice(
    0,
    RELEASES.findIndex((each) => each.commit === '9e744f66'),
  );
  return older.some((each) => each.commit === commit) ? '9e744f66' : commit;
}

it.for(STAGGERED)(
  'the nodes of release $commit agree on all keys after they stopped at different points of the log',
  async ({ commit }) => {
    const copy = copyOf(commit);
    const command = await releasedCommand(continuerOf(commit), copy.path('cluster'));
    const released = (line: string) => command(...line.split(' '));
    const waiting = (line: string) => released(`${line} --timeout 90s`);
    const [first, second, third] = commit === '220eb36' ? [1, 3, 4] : [1, 2, 3];
    await waiting('start');
    await waiting('wait --for synced');
    await untilHandedOver(() => waiting(`leader move ${first}`));
    await released(`crash ${third}`);
    await waiting('put on-two 1');
    await released(`pause ${second}`);
    // Only the leader stores this write, so it may or may not survive.
    await expect(released('put on-one 1 --timeout 1s')).rejects.toThrow('OMNIKV_');
    await released(`crash ${first} ${second}`);

    await startIn(copy, 'cluster');
    const run = (...words: string[]) => copy.ok(...words, '--dir', 'cluster');
    expect(await run('get', 'on-two')).toBe('1');
    await run('del', '--prefix', 'on-');
    expectContents(commit, 'cluster', await run('export'));
    await expectServedLevel(copy, 'cluster');
    await run('wait', '--for', 'synced');
    await run('verify');
  },
);

// A node keeps a flush for a day, so these processes run an hour after the recording.
it.for([
  { commit: '5d88333b', dir: 'flushed', db: '4', flushedAt: '2027-01-02T15:10:28Z' },
  { commit: 'd025f619', dir: 'flushed', db: '4', flushedAt: '2027-01-04T03:33:45Z' },
  { commit: '9e744f66', dir: 'cluster', db: '0', flushedAt: '2027-01-05T10:43:47Z' },
  { commit: '2967d478', dir: 'cluster', db: '0', flushedAt: '2027-01-09T12:17:06Z' },
])(
  'a flush that release $commit has kept can be undone',
  async ({ commit, dir, db, flushedAt }) => {
    const copy = copyOf(commit);
    const preload = `--require ${JSON.stringify(join(import.meta.dirname, 'shifted-clock.cjs'))}`;
    const shiftMs = Date.parse(flushedAt) + 3_600_000 - wallClockMs();
    const environment = {
      NODE_OPTIONS: preload,
      OMNIKV_NODE_OPTIONS: preload,
      OMNIKV_TEST_SHIFT_MS: String(shiftMs),
    };
    const host = CommandHost.start({ environment });
    const attempt = (...words: string[]) =>
      host.run(patiently([...words, '--dir', dir]), copy.directory, environment);
    const run = async (...words: string[]) => {
      const { status, stdout, stderr } = await attempt(...words);
      expect(status, stdout + stderr).toBe(0);
      return stdout;
    };
    onTestFinished(async () => void (await run('stop', '--force').finally(() => host.close())));
    await run('start');
    const { flushes } = JSON.parse((await attempt('undo', '--db', db, '--json')).stdout);
    const { index } = flushes.find(({ databases }: { databases: number[] }) =>
      databases.includes(Number(db)),
    );
    const jobs = dir === 'flushed' ? ['--keep-jobs'] : [];
    await run('undo', '--before', String(index), ...jobs, '--yes', '--save', 'saved.omnikv');
    expectContents(commit, 'the undone flush', await run('export'), wallClockMs() + shiftMs);
  },
);

it('a directory that `dev` of 0.8.0 has kept opens again', async () => {
  const copy = copyOf('5d88333b', 'own');
  const get = [
    process.execPath,
    join(import.meta.dirname, '../../bin/run.js'),
    'get',
    'kept',
    '--timeout',
    '90s',
  ];
  expect(await copy.ok('dev', '--dir', 'dev', '--', ...get)).toBe('5');
});

it.for(['220eb36', '18c3494f'])('the history of release %s is linearizable', async (commit) => {
  expect(await copyOf(commit).json('check', 'history.ndjson')).toMatchObject({ ok: true });
});

it('the comparison notices a lost key, another value and another TTL', async () => {
  const expected = recordedContents('18c3494f')['level-2.backup']!;
  const exported = await copyOf('18c3494f').ok('export', 'level-2.backup', '--keep-deadlines');
  const altered = exported
    .replace(/.*"shop\/key1".*\n/, '')
    .replace('hello world', 'hello')
    .replace(/("shop\/touched".*"ttlMs":)\d+/, '$11000');
  expect(differingKeys(contentsOf(altered), expected).sort()).toEqual([
    '0 note',
    '0 shop/key1',
    '0 shop/touched',
  ]);
});
