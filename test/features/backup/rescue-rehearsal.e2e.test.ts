/** `omnikv rescue --dry-run` beside a running cluster, and `--new-authority`. The tests build on each other. */

import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';

import { nodeFileSystem } from '../../../src/core/base/platform/node/node-file-system.ts';
import { ClusterLayout } from '../../../src/core/config/cluster-layout.ts';
import { parseNetwork } from '../../../src/core/config/network-config.ts';
import { openCatalog } from '../../../src/features/backup/archive/index.ts';
import { awaitArchive } from '../../../src/features/backup/archive/recent-flushes.ts';
import { readKeyFile } from '../../../src/features/backup/object-store/index.ts';
import { rescueEmpty } from '../../../src/features/backup/rescue/index.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';
import { ArchiverProcess } from '../../support/archiver-process.ts';
import { envelopeOf } from '../../support/cli.ts';
import { printedIn } from '../../support/printed-command.ts';
import { advised, clusterIdOf, paste, rescueSoon } from '../../support/rescue-hosts.ts';
import { RotationDrill } from '../../support/rotation-drill.ts';
import { DEADLINE_MS } from '../../support/until.ts';

vi.setConfig({ testTimeout: 400_000 });

const drill = new RotationDrill('127.0.0.170');
const { db1 } = drill;
const [safe, laptop, shop] = [drill.newDirectory(), drill.newDirectory(), drill.newDirectory()];
const [archive, keyFile, temporary] = [safe.path('archive'), safe.path('key'), safe.path('tmp')];
const FOLLOW = ['--dir', db1.directory, '--key-file', keyFile, '--interval', '100ms'];
const KEY_COUNT = 4;
let archiver: ArchiverProcess;

/** Only a command in its own process shows that the clean-up has ended before the exit. */
async function rehearse(
  tls: string,
  { source = archive, place = laptop, maxLag = '1h', hasOwnProcess = false } = {},
) {
  const saved = ['--keep-authority', safe.path(tls), '--key-file', keyFile];
  const words = ['rescue', source, ...saved, '--max-lag', maxLag, '--dry-run', '--json'];
  // The shared process of the commands gets this process's variables.
  vi.stubEnv('TMPDIR', temporary);
  const result = await place
    .run(words, { process: hasOwnProcess ? 'own' : 'shared' })
    .finally(() => vi.unstubAllEnvs());
  expect(readdirSync(temporary)).toEqual([]);
  return { status: result.status, ...envelopeOf(result) };
}

async function untilArchived(value: string): Promise<void> {
  const { version } = await db1.json('put', 'marker', value);
  // An export would decrypt the large values at each poll.
  const catalog = await openCatalog(archive, await readKeyFile(keyFile));
  const options = { timeoutMs: DEADLINE_MS, signal: new AbortController().signal };
  expect(await awaitArchive(catalog, ({ toIdx }) => toIdx >= Number(version), options)).toBe(true);
}

/**
 * Runs a rescue in an empty directory up to its question, and returns how long it has watched the
 * archive. Each poll moves the monotonic clock on by half of the required silence.
 */
async function watchedMsOf(silenceMs: number): Promise<number> {
  let watchedMs = 0;
  const uptime = process.uptime.bind(process);
  const clock = vi.spyOn(process, 'uptime').mockImplementation(() => uptime() + watchedMs / 1_000);
  onTestFinished(() => clock.mockRestore());
  const layout = new ClusterLayout({ directory: laptop.directory, fileSystem: nodeFileSystem });
  const rescue = rescueEmpty(layout, {
    features: CLUSTER_FEATURES,
    archive,
    from: [],
    key: await readKeyFile(keyFile),
    authority: undefined,
    isAuthorityNew: true,
    network: parseNetwork(drill.addressOf(db1), undefined),
    clusterId: undefined,
    skipsUnreadable: false,
    takesOver: false,
    silenceMs,
    timeoutMs: DEADLINE_MS,
    operator: {
      askForAccess: () => Promise.resolve(undefined),
      confirm: () => Promise.reject(new Error('the operator declines')),
      onStep(step) {
        if (step.startsWith('watching the archive')) watchedMs += silenceMs / 2;
      },
    },
  });
  await expect(rescue).rejects.toThrow('the operator declines');
  return watchedMs;
}

function filesOf(directory: string): string[] {
  const entries = readdirSync(directory, { recursive: true, withFileTypes: true });
  const paths = entries.flatMap((each) => (each.isFile() ? `${each.parentPath}/${each.name}` : []));
  return paths.toSorted();
}

beforeAll(async () => {
  mkdirSync(temporary);
  await drill.found();
  await safe.ok('keygen', keyFile);
  cpSync(db1.path('tls'), safe.path('old'), { recursive: true });
  archiver = new ArchiverProcess(archive, FOLLOW);
  await archiver.upToDate();
  // A snapshot splits both of the large values.
  const redis = new Redis({ path: db1.path('run', 'redis.sock'), db: 3, password: 'secret' });
  const items = Array.from({ length: 3_000 }, (_, at) => String(at).padEnd(1_000));
  await redis.rpush('long', ...items);
  await redis.set('large', 'x'.repeat(3_000_000));
  await redis.hset('small', 'field', '1');
  redis.disconnect();
  await untilArchived('first');
}, 300_000);

afterAll(async () => {
  await archiver.stop();
  await drill.dispose();
});

it('restores beside a running cluster, and leaves nothing behind', async () => {
  const id = clusterIdOf(db1);
  for (const place of [laptop, db1]) {
    expect(await rehearse('old', { place, hasOwnProcess: place === laptop })).toMatchObject({
      status: 0,
      outcome: 'rehearsed',
      keyCount: KEY_COUNT,
      lagMs: expect.any(Number) as number,
      authority: 'current',
    });
  }
  expect(readdirSync(laptop.directory)).toEqual([]);
  await untilArchived('second');
  expect(clusterIdOf(db1)).toBe(id);
});

it('counts the same keys in a backup file', async () => {
  await db1.ok('backup', safe.path('state.omnikv'), '--key-file', keyFile);
  const report = await rehearse('old', { source: safe.path('state.omnikv') });
  expect(report).toMatchObject({ status: 0, keyCount: KEY_COUNT });
});

it('fails for an archive that is too far behind, and still reports its keys', async () => {
  expect(await rehearse('old', { maxLag: '1ms' })).toMatchObject({
    status: 4,
    error: { code: 'OMNIKV_NOT_ARCHIVED' },
    keyCount: KEY_COUNT,
  });
});

it('borrows nothing from a node, whose files would be lost with the cluster', async () => {
  const { stderr, status } = await db1.run(['rescue', archive, '--key-file', keyFile, '--dry-run']);
  expect([status, stderr]).toEqual([64, expect.stringContaining('the saved tls/')]);
});

it('changes no object, and fails for a damaged one', async () => {
  const source = safe.path('copy');
  await archiver.stop('SIGTERM');
  cpSync(archive, source, { recursive: true });
  archiver = new ArchiverProcess(archive, FOLLOW);
  const contents = () => filesOf(source).map((path) => [path, readFileSync(path, 'latin1')]);
  const before = JSON.stringify(contents());
  expect((await rehearse('old', { source })).status).toBe(0);
  expect(JSON.stringify(contents()) === before).toBe(true);

  const sizeOf = (path: string): number => readFileSync(path).length;
  const [largest] = filesOf(source).toSorted((a, b) => sizeOf(b) - sizeOf(a)) as [string];
  const bytes = readFileSync(largest);
  bytes[bytes.length >> 1]! ^= 1;
  writeFileSync(largest, bytes);
  const { error } = await rehearse('old', { source, hasOwnProcess: true });
  expect(error?.code).toBe('OMNIKV_NOT_RESCUED');
});

it("fails for another cluster's tls/, and for one from before a rotation", async () => {
  await safe.ok('init', '--nodes', '1', '--listen', drill.host, '--dir', 'other');
  expect(await rehearse('other')).toMatchObject({ status: 78, authority: 'other' });
  await db1.ok('authority', 'rotate');
  await untilArchived('open');
  expect(await rehearse('old')).toMatchObject({ status: 0, authority: 'retiring' });
  await db1.ok('authority', 'replace', '--save', safe.path('new'), '--yes');
  await drill.addClient('reader', 'ada').then(() => untilArchived('rotated'));
  const stale = { status: 78, authority: 'retired', keyCount: KEY_COUNT };
  expect(await rehearse('old')).toMatchObject(stale);
  expect(await rehearse('new')).toMatchObject({ status: 0, authority: 'current' });
});

it("waits out the whole silence of a lost cluster's archive in an empty directory", async () => {
  await shop.ok('join', await drill.invite('writer', 'shop', '--prefix', "it's/"));
  await untilArchived('last');
  await archiver.stop();
  await db1.ok('stop');
  // However slow the machine is, the last write is more recent than half of this silence.
  expect(await watchedMsOf(3_600_000)).toBe(3_600_000);
});

it('leads from a stale tls/ to a new authority, and invites each client with its old rights', async () => {
  const next = drill.newDirectory();
  const input = [safe.path('old/ca.pem'), safe.path('old/ca.key'), keyFile]
    .map((path) => readFileSync(path, 'utf8'))
    .join('');
  const rescue = async (status: number, ...words: string[]) => {
    const result = await rescueSoon(next, words, input);
    expect(result.status, result.stderr).toBe(status);
    return result;
  };
  const words = ['rescue', archive, '--advertise', drill.addressOf(db1), '--stdin', '--yes'];
  const other = ['--keep-authority', safe.path('other')];
  expect((await rescue(78, ...words, ...other)).stderr).toContain("not known to be this cluster's");
  expect(readdirSync(next.directory)).toEqual([]);
  const refused = await rescue(78, ...words);
  const { stdout, stderr } = await rescue(0, ...printedIn(refused, /omnikv.*--new-authority/));
  expect(stdout).toContain('These clients must join again: ada, shop.');
  expect(stderr).not.toContain('follow by themselves');

  await next.ok('start');
  const invited = await paste(next, advised({ stderr: stdout }, 'invite writer shop'));
  const invitation = /^omnikv join (\S+)/.exec(invited.stdout)![1]!;
  await shop.ok('join', invitation, '--force');
  await shop.ok('put', "it's/mine", '1');
  expect((await shop.json('get', 'marker')).error?.code).toBe('OMNIKV_NOT_ALLOWED');
  expect(await next.ok('get', 'marker')).toBe('last');

  // The directory of a node can get a new authority too.
  await next.ok('backup', safe.path('next.omnikv'));
  const authority = readFileSync(next.path('tls', 'ca.pem'), 'utf8');
  await next.ok('stop');
  rmSync(next.path('data', 'node1'), { recursive: true });
  const fromFile = ['rescue', safe.path('next.omnikv'), '--skip-unreadable', '--yes'];
  expect((await next.json(...fromFile, ...other)).error?.message).toContain('not known to be');
  await next.ok(...fromFile, '--new-authority');
  await next.ok('start');
  expect(readFileSync(next.path('tls', 'ca.pem'), 'utf8')).not.toBe(authority);
  await drill
    .newDirectory()
    .ok('join', String((await next.json('invite', 'reader', 'shop')).invitation));
  expect(await next.ok('get', "it's/mine")).toBe('1');
});
