/** The sockets of a cluster whose path exceeds the kernel's limit of 107 bytes (N1, N2). */

import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';

import { destroyCluster, openCluster, type LocalCluster } from '../../../src/core/cluster/index.ts';
import { prepareSocketDirectory } from '../../../src/core/cluster/directory/socket-directory.ts';
import { FAKE_ENVIRONMENT, FakeCluster } from '../../support/fake-cluster.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';

let runtimeDirectory: string;
let fake: FakeCluster;
/** Short directories are outside the cluster, so each is recorded here for removal. */
const used = new Set<string>();

beforeEach(async () => {
  runtimeDirectory = realpathSync(mkdtempSync(join(tmpdir(), 'rt-')));
  const environment = { ...FAKE_ENVIRONMENT, temporaryDirectory: '/tmp', runtimeDirectory };
  fake = await FakeCluster.create({ nodeCount: 1, below: `${'tief/'.repeat(40)}ü ö`, environment });
  used.add(fake.cluster.layout.socketDirectory);
});

afterEach(async () => {
  await fake.remove();
  for (const path of [...used, runtimeDirectory]) rmSync(path, { recursive: true, force: true });
  used.clear();
});

async function prepare(cluster = fake.cluster, isAnyNodeRunning = false): Promise<string> {
  await prepareSocketDirectory(cluster, { isAnyNodeRunning });
  const { socketDirectory } = cluster.layout;
  used.add(socketDirectory);
  return socketDirectory;
}

function findAt(directory: string): LocalCluster {
  return openCluster({
    features: CLUSTER_FEATURES,
    workingDirectory: directory,
    environment: fake.environment,
  });
}

/** As `cp -r` does. */
function copied(name = 'copy'): LocalCluster {
  const copy = `${fake.directory} ${name}`;
  execFileSync('cp', ['-r', fake.directory, copy]);
  return findAt(copy);
}

describe('the short directory for sockets', () => {
  it('N2: outlives a login, is private, and is found without the environment', () => {
    const { layout } = fake.cluster;
    const path = layout.socketPath(1);
    expect(Buffer.byteLength(path)).toBeLessThanOrEqual(107);
    expect(path.startsWith('/tmp/omnikv-')).toBe(true);
    expect(lstatSync(layout.socketDirectory).mode & 0o777).toBe(0o700);
    const elsewhere = { temporaryDirectory: '/nowhere' };
    const found = openCluster({
      features: CLUSTER_FEATURES,
      workingDirectory: fake.directory,
      environment: elsewhere,
    });
    expect(found.layout.socketPath(1)).toBe(path);
  });

  it('is recreated if it was cleaned up', async () => {
    const { socketDirectory } = fake.cluster.layout;
    rmSync(socketDirectory, { recursive: true });
    expect(await prepare()).toBe(socketDirectory);
    expect(existsSync(socketDirectory)).toBe(true);
  });

  it('N1: falls back to the next location if it is a symlink or accessible to others', async () => {
    const first = fake.cluster.layout.socketDirectory;
    chmodSync(first, 0o777);
    const second = await prepare();
    expect([dirname(second), basename(second)]).toEqual([runtimeDirectory, basename(first)]);
    rmSync(first, { recursive: true });
    const trap = join(runtimeDirectory, 'trap');
    mkdirSync(trap, { mode: 0o700 });
    symlinkSync(trap, first);
    expect(await prepare()).toBe(second);
  });

  it('moves while nodes run only if its location has vanished', async () => {
    const { layout } = fake.cluster;
    const first = layout.socketDirectory;
    const login = join(runtimeDirectory, 'omnikv-login');
    writeFileSync(layout.socketPointerFile, `${login}\n${layout.identity ?? ''}\n`);
    expect(await prepare(fake.cluster, true)).toBe(login);
    rmSync(runtimeDirectory, { recursive: true });
    expect(await prepare(fake.cluster, true)).toBe(first);
  });

  it('a moved cluster keeps its sockets', async () => {
    const before = fake.cluster.layout.socketDirectory;
    const moved = `${fake.directory} moved`;
    renameSync(fake.directory, moved);
    const cluster = findAt(moved);
    expect(cluster.layout.socketDirectory).toBe(before);
    for (const isAnyNodeRunning of [true, false]) {
      expect(await prepare(cluster, isAnyNodeRunning)).toBe(before);
    }
    renameSync(moved, fake.directory);
  });

  it("is not shared with a copy of the cluster, which never removes the original's sockets", async () => {
    const original = fake.cluster.layout.socketDirectory;
    const copy = copied();
    expect(() => copy.layout.socketPath(1)).toThrow(/have not been started/);
    await destroyCluster(copy);
    expect(existsSync(original)).toBe(true);
    const second = copied('again');
    expect(await prepare(second)).not.toBe(original);
    expect(fake.cluster.layout.socketDirectory).toBe(original);
    await destroyCluster(second);
    expect(existsSync(original)).toBe(true);
  });

  it('of an earlier version, which recorded no owner, is kept while its nodes run', async () => {
    const { layout } = fake.cluster;
    const early = join(runtimeDirectory, 'omnikv-early');
    writeFileSync(layout.socketPointerFile, `${early}\n`);
    expect(await prepare(copied())).not.toBe(early);
    expect(await prepare(fake.cluster, true)).toBe(early);
    expect(readFileSync(layout.socketPointerFile, 'utf8')).toBe(`${early}\n${layout.identity}\n`);
  });

  it('is removed without other files, wherever run/sockets points', async () => {
    const { layout } = fake.cluster;
    writeFileSync(join(runtimeDirectory, 'mine'), 'mine');
    writeFileSync(layout.socketPointerFile, `${runtimeDirectory}\n${layout.identity ?? ''}\n`);
    await destroyCluster(fake.cluster);
    expect(readdirSync(runtimeDirectory)).toEqual(['mine']);
  });

  it('is removed with the cluster', async () => {
    const { socketDirectory } = fake.cluster.layout;
    await destroyCluster(fake.cluster);
    expect(existsSync(socketDirectory)).toBe(false);
    expect(readdirSync(runtimeDirectory)).toEqual([]);
  });
});
