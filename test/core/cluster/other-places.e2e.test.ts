/**
 * Parts of a cluster directory may be symlinked, on other disks, or owned by others. `destroy` and
 * `init --force` either handle that, or refuse before changing anything.
 */

import { execFileSync, spawnSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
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
import { join, relative } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';

import { destroyCluster, findCluster, startNodes } from '../../../src/core/cluster/index.ts';
import { inspectNode } from '../../../src/core/cluster/processes/node-process.ts';
import { nodeFileSystem as fileSystem } from '../../../src/core/base/platform/node/node-file-system.ts';
import { readIdentity } from '../../../src/core/log/storage/index.ts';
import { FAKE_ENVIRONMENT, FakeCluster, initAt } from '../../support/fake-cluster.ts';
import { until } from '../../support/until.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';

const isRoot = process.getuid?.() === 0;

let fake: FakeCluster;
/** A directory on a different file system from the cluster, if the machine has one. */
let disk: string;

beforeEach(async () => {
  fake = await FakeCluster.create();
  const base = existsSync('/dev/shm') ? '/dev/shm' : tmpdir();
  disk = realpathSync(mkdtempSync(join(base, 'omnikv-disk-')));
});

afterEach(async () => {
  await fake.remove();
  rmSync(disk, { recursive: true, force: true });
});

const replace = () => initAt(fake.directory, { mode: 'replace', environment: FAKE_ENVIRONMENT });

/** Moves a path, and leaves a symlink in its place. */
function moveTo(from: string, to: string, link = to): void {
  execFileSync('mv', [from, to]);
  symlinkSync(link, from);
}

/** Lists every name without following symlinks, and the contents of small files. */
function contents(directory: string): string {
  return execFileSync('sh', ['-c', 'ls -lARi --time-style=full-iso "$0"', directory]).toString();
}

describe('symlinked data', () => {
  const data = () => fake.cluster.layout.dataDirectory;
  const node = () => fake.cluster.layout.nodeDataDirectory(2);
  const ways: readonly [string, () => void][] = [
    ['all of it, on another disk', () => moveTo(data(), join(disk, 'data'))],
    ['one node, on another disk', () => moveTo(node(), join(disk, 'node'))],
    [
      'one node, by a relative link',
      () => {
        const target = join(fake.directory, 'big');
        moveTo(node(), target, relative(data(), target));
      },
    ],
  ];

  it.each(ways)('is destroyed only inside the cluster directory: %s', async (way, move) => {
    move();
    await startNodes(fake.cluster, { pids: [1, 2], readiness: 'none' });
    const { keptTargets = [], ...report } = await destroyCluster(fake.cluster);
    expect(report).toEqual({ stoppedCount: 2, keptPaths: [], setAsidePaths: [] });
    expect(readdirSync(fake.directory)).toEqual([]);
    const outside = readdirSync(disk).map((name) => join(disk, name));
    expect(keptTargets.map(({ target }) => target)).toEqual(outside);
    expect(contents(disk).includes('.seg')).toBe(way.includes('another disk'));
  });

  it.each(ways)('P10: is kept by init --force: %s', async (_way, move) => {
    move();
    const { clusterId } = fake.cluster;
    const { movedTo = '' } = await replace();
    expect(readdirSync(movedTo).sort()).toEqual(['config', 'node1', 'node2', 'node3']);
    for (const pid of [1, 2, 3]) {
      const path = join(movedTo, `node${pid}`);
      expect(readIdentity({ fileSystem, path })).toMatchObject({ clusterId, pid });
    }
    expect(readFileSync(join(movedTo, 'config', 'cluster.toml'), 'utf8')).toContain(clusterId);
    // A second run leaves the data that was already moved aside in place.
    const again = (await replace()).movedTo;
    expect(again).not.toBe(movedTo);
    expect(readdirSync(movedTo)).toHaveLength(4);
    const { setAsidePaths } = await destroyCluster(
      findCluster({
        features: CLUSTER_FEATURES,
        directory: fake.directory,
        environment: FAKE_ENVIRONMENT,
      }),
    );
    expect([...setAsidePaths].sort()).toEqual([movedTo, again].sort());
  });
});

describe('a file that omnikv did not create', () => {
  it('is kept and reported, wherever it is', async () => {
    const mine = [
      'data/node1/notes.txt',
      'data/node2/log/notes',
      'data/mine/x',
      'config/mine.toml',
    ];
    mkdirSync(join(fake.directory, 'data', 'mine'));
    for (const path of mine) writeFileSync(join(fake.directory, path), 'mine');
    const { keptPaths } = await destroyCluster(fake.cluster);
    expect([...keptPaths].sort()).toEqual([...mine.slice(0, 2), 'data/mine', mine[3]].sort());
    for (const path of mine) expect(readFileSync(join(fake.directory, path), 'utf8')).toBe('mine');
    expect(readdirSync(join(fake.directory, 'data', 'node2', 'log'))).toEqual(['notes']);
  });
});

/** For root, permissions are no obstacle. */
function lock(path: string): () => void {
  if (!isRoot) {
    chmodSync(path, 0o500);
    return () => chmodSync(path, 0o700);
  }
  execFileSync('chattr', ['+i', path]);
  return () => execFileSync('chattr', ['-i', path]);
}

function canLock(): boolean {
  if (!isRoot) return true;
  const path = mkdtempSync(join(tmpdir(), 'omnikv-lock-'));
  const { status } = spawnSync('chattr', ['+i', path]);
  spawnSync('chattr', ['-i', path]);
  rmSync(path, { recursive: true });
  return status === 0;
}

describe('a path that cannot be changed', () => {
  const places = ['config', 'data/node3', 'data/node3/log', 'logs'];
  it.runIf(canLock()).each(places)('in %s: destroy refuses and stops no node', async (place) => {
    await startNodes(fake.cluster, { pids: [1, 2, 3], readiness: 'none' });
    const { layout } = fake.cluster;
    await until(() => [1, 2, 3].every((pid) => existsSync(layout.runFile(pid))), 'run files');
    const unlock = lock(join(fake.directory, place));
    const before =
      contents(join(fake.directory, 'config')) + contents(join(fake.directory, 'data'));
    try {
      const destroyed = destroyCluster(fake.cluster);
      await expect(destroyed).rejects.toMatchObject({ code: 'OMNIKV_IO' });
      await expect(destroyed).rejects.toThrow(/nothing was changed/);
      expect((await inspectNode(fake.cluster, 1)).kind).toBe('running');
      const after =
        contents(join(fake.directory, 'config')) + contents(join(fake.directory, 'data'));
      expect(after).toBe(before);
    } finally {
      unlock();
    }
    await destroyCluster(fake.cluster);
  });

  it.runIf(canLock())('makes init --force restore what it had already moved', async () => {
    const { clusterId, layout } = fake.cluster;
    const unlock = lock(layout.nodeDataDirectory(3));
    try {
      await expect(replace()).rejects.toThrow(/node3 cannot be moved aside: .*nothing was changed/);
    } finally {
      unlock();
    }
    expect(readdirSync(fake.directory).sort()).toEqual([
      '.gitignore',
      'config',
      'data',
      'logs',
      'run',
    ]);
    for (const pid of [1, 2, 3]) {
      const path = layout.nodeDataDirectory(pid);
      expect(readIdentity({ fileSystem, path })).toMatchObject({ clusterId, pid });
    }
    expect(readdirSync(layout.configDirectory)).toHaveLength(4);
  });

  it('a symlink to an unmounted disk is refused, so that its data is not orphaned', async () => {
    const { layout } = fake.cluster;
    const attempts = [
      { path: layout.nodeDataDirectory(2), commands: [() => destroyCluster(fake.cluster)] },
      { path: layout.dataDirectory, commands: [() => destroyCluster(fake.cluster), replace] },
    ];
    for (const { path, commands } of attempts) {
      const target = join(disk, 'x');
      moveTo(path, target);
      renameSync(target, `${target}.away`);
      for (const command of commands) {
        await expect(command()).rejects.toThrow(/is a symbolic link whose target does not exist/);
        expect(existsSync(layout.clusterFile)).toBe(true);
      }
      rmSync(path);
      execFileSync('mv', [`${target}.away`, path]);
    }
  });
});
