/** Creating, finding and removing a cluster directory. */

import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { readRedisConfig } from '../../../src/features/redis/cluster/redis-config.ts';
import {
  extendCluster,
  destroyCluster,
  findCluster,
  startNodes,
  validateCluster,
} from '../../../src/core/cluster/index.ts';
import { nodeFileSystem as fileSystem } from '../../../src/core/base/platform/node/node-file-system.ts';
import { readIdentity } from '../../../src/core/log/storage/index.ts';
import { configurePort } from '../../../src/features/redis/cluster/port-setup.ts';
import { cliEnvironment, RUN_JS } from '../../support/cli.ts';
import { FAKE_ENVIRONMENT, fakeCluster, initAt } from '../../support/fake-cluster.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';
import { WITH_GATEWAY } from '../../../src/features/redis/cluster/feature.ts';
import { testDirectory } from '../../support/temporary-directory.ts';

const environment = FAKE_ENVIRONMENT;

function findWith(options: Omit<Parameters<typeof findCluster>[0], 'features'>) {
  return findCluster({ features: CLUSTER_FEATURES, environment, ...options });
}

function modeOf(path: string): number {
  return statSync(path).mode & 0o777;
}

describe('init', () => {
  it('creates the configuration and data directories with identities, readable only by the owner', async () => {
    const { cluster, directory } = await fakeCluster();
    const { layout } = cluster;
    expect(cluster.pids).toEqual([1, 2, 3]);
    expect(cluster.clusterId).toMatch(/^[0-9a-f]{32}$/);
    expect(readdirSync(directory).sort()).toEqual(['.gitignore', 'config', 'data', 'logs', 'run']);
    const dirIds = cluster.pids.map((pid) => {
      const path = layout.nodeDataDirectory(pid);
      const identity = readIdentity({ fileSystem, path });
      expect(identity).toMatchObject({ clusterId: cluster.clusterId, pid });
      expect(modeOf(path)).toBe(0o700);
      expect(modeOf(layout.nodeConfigFile(pid))).toBe(0o600);
      return identity.dirId;
    });
    expect(new Set(dirIds).size).toBe(3);
    expect(modeOf(layout.runDirectory)).toBe(0o700);
    expect(readFileSync(layout.nodeConfigFile(2), 'utf8')).toMatch(/^peers = \[1, 3\]$/m);
    const reports = await validateCluster(cluster);
    expect(reports.map((report) => report.error)).toEqual([undefined, undefined, undefined]);
  });

  it('accepts one or nine nodes, and rejects zero or ten', async () => {
    expect((await fakeCluster({ nodeCount: 1 })).cluster.pids).toEqual([1]);
    expect((await fakeCluster({ nodeCount: 9 })).cluster.pids).toHaveLength(9);
    const directory = testDirectory();
    for (const nodeCount of [0, 10, 1.5]) {
      const init = initAt(directory, { nodeCount, environment });
      await expect(init).rejects.toMatchObject({ code: 'OMNIKV_USAGE' });
    }
    expect(readdirSync(directory)).toEqual([]);
  });

  it('leaves existing files alone', async () => {
    const directory = testDirectory();
    writeFileSync(join(directory, 'mine.txt'), 'mine');
    mkdirSync(join(directory, 'data'));
    writeFileSync(join(directory, 'data', 'mine.csv'), '1');
    await initAt(directory, { environment });
    expect(readFileSync(join(directory, 'mine.txt'), 'utf8')).toBe('mine');
    expect(existsSync(join(directory, 'data', 'mine.csv'))).toBe(true);
  });

  it('refuses a directory that is a cluster, and changes nothing in it', async () => {
    const { directory, cluster } = await fakeCluster();
    const before = readFileSync(cluster.layout.clusterFile, 'utf8');
    const init = initAt(directory, { nodeCount: 5, environment });
    await expect(init).rejects.toMatchObject({ code: 'OMNIKV_CLUSTER_EXISTS', exit: 73 });
    expect(readFileSync(cluster.layout.clusterFile, 'utf8')).toBe(before);
    expect(readdirSync(join(directory, 'config'))).toHaveLength(4);
  });

  it('recognises and edits a redis.toml that was saved as UTF-16', async () => {
    const { cluster } = await fakeCluster();
    const saved = '\uFEFF# Zürich\r\nmaster_name = "main"\r\n';
    writeFileSync(cluster.layout.redisConfigFile, saved, 'utf16le');
    const [port] = await freePorts(1);
    await configurePort(cluster, { port, noPassword: true });
    expect(readRedisConfig(cluster)).toEqual({ masterName: 'main', port, noPassword: true });
    expect(readFileSync(cluster.layout.redisConfigFile, 'utf8')).toContain('# Zürich');
  });

  it('adds a Redis gateway to an existing cluster, and keeps its files', async () => {
    const { directory, cluster } = await fakeCluster();
    const options = {
      features: CLUSTER_FEATURES,
      additions: [WITH_GATEWAY],
      remedy: 'omit --nodes',
    };
    await expect(extendCluster({ ...options, directory, nodeCount: 5 })).rejects.toMatchObject({
      code: 'OMNIKV_CLUSTER_EXISTS',
      suggestions: ['omit --nodes'],
    });
    const { clusterId, layout } = cluster;
    expect(await extendCluster({ ...options, directory })).toMatchObject({
      clusterId,
      isAdded: true,
    });
    writeFileSync(layout.redisConfigFile, '# mine');
    expect(await extendCluster({ ...options, directory, nodeCount: 3 })).toMatchObject({
      isAdded: false,
    });
    expect(readFileSync(layout.redisConfigFile, 'utf8')).toBe('# mine');
    expect(await extendCluster({ ...options, directory: testDirectory() })).toBeUndefined();
  });

  it('P10: refuses data without a marker, as an init that was interrupted leaves it', async () => {
    const directory = testDirectory();
    mkdirSync(join(directory, 'data', 'node1', 'log'), { recursive: true });
    const init = initAt(directory, { environment });
    await expect(init).rejects.toThrow(/holds data\/node1/);
    expect(readdirSync(directory)).toEqual(['data']);
  });

  it('with replace moves data and configuration aside and begins a new cluster', async () => {
    const { directory, cluster } = await fakeCluster();
    const report = await initAt(directory, { nodeCount: 2, mode: 'replace', environment });
    expect(report.clusterId).not.toBe(cluster.clusterId);
    expect(report.movedTo).toMatch(/\/data\.old-\d{8}T\d{6}$/);
    const old = report.movedTo ?? '';
    expect(readdirSync(old).sort()).toEqual(['config', 'node1', 'node2', 'node3']);
    expect(readIdentity({ fileSystem, path: join(old, 'node3') }).clusterId).toBe(
      cluster.clusterId,
    );
    const again = findWith({ workingDirectory: directory });
    expect(again.pids).toEqual([1, 2]);
    expect(again.clusterId).toBe(report.clusterId);
  });

  it('with replace refuses while a node runs', async () => {
    const { directory, cluster } = await fakeCluster();
    await startNodes(cluster, { pids: [2], readiness: 'none' });
    const init = initAt(directory, { mode: 'replace', environment });
    await expect(init).rejects.toMatchObject({ code: 'OMNIKV_CLUSTER_RUNNING' });
    expect(existsSync(cluster.layout.nodeDataDirectory(2))).toBe(true);
  });

  it('says which path is in the way', async () => {
    const directory = testDirectory();
    writeFileSync(join(directory, 'logs'), 'a file');
    const init = initAt(directory, { environment });
    await expect(init).rejects.toMatchObject({
      code: 'OMNIKV_IO',
      message: expect.stringContaining(`${directory}/logs is in the way`) as string,
    });
  });

  it('reports a read-only directory as an I/O error', async () => {
    const directory = testDirectory();
    chmodSync(directory, 0o500);
    // Root can write to any directory, unless it gives up that capability.
    const limited = process.getuid?.() === 0 ? ['setpriv', '--bounding-set=-dac_override'] : [];
    const [program, ...words] = [...limited, process.execPath, RUN_JS, 'init', '--json'];
    const { stdout } = spawnSync(program, words, { cwd: directory, env: cliEnvironment() });
    chmodSync(directory, 0o700);
    expect(JSON.parse(String(stdout))).toMatchObject({ error: { code: 'OMNIKV_IO', exit: 74 } });
  });
});

describe('finding a cluster', () => {
  it('walks up from any directory below it', async () => {
    const { directory, cluster } = await fakeCluster();
    const below = join(directory, 'a b', 'ü');
    mkdirSync(below, { recursive: true });
    const found = findWith({ workingDirectory: below });
    expect(found.layout.directory).toBe(cluster.layout.directory);
  });

  it('resolves a given directory from the working directory, and does not search its parents', async () => {
    const { directory, root } = await fakeCluster({ below: 'x' });
    expect(findWith({ workingDirectory: root, directory: 'x' }).pids).toHaveLength(3);
    const find = () => findWith({ workingDirectory: root, directory: join(directory, 'data') });
    expect(find).toThrow(/data is not a cluster/);
  });

  it('does not report an unreadable cluster as missing', async () => {
    const { directory, root, cluster } = await fakeCluster();
    const below = join(directory, 'below');
    mkdirSync(below);
    for (const path of [root, directory, below]) chmodSync(path, 0o755);
    chmodSync(cluster.layout.configDirectory, 0);
    const isRoot = process.geteuid?.() === 0;
    // Permissions do not apply to root.
    if (isRoot) process.seteuid?.(65_534);
    try {
      const hidden: unknown = expect.objectContaining({ code: 'OMNIKV_IO' });
      expect(() => findWith({ workingDirectory: directory })).toThrow(hidden);
      expect(() => findWith({ directory })).toThrow(hidden);
      expect(() => findWith({ workingDirectory: below })).toThrow(/neither/);
    } finally {
      if (isRoot) process.seteuid?.(0);
      chmodSync(cluster.layout.configDirectory, 0o700);
    }
  });

  it('rejects a non-cluster directory, another platform, a damaged marker, or a cluster without nodes', async () => {
    const none = testDirectory();
    const find = (directory: string, platform = 'linux') =>
      findWith({ workingDirectory: directory, environment: { ...environment, platform } });
    expect(() => find(none)).toThrow(expect.objectContaining({ code: 'OMNIKV_NOT_A_CLUSTER' }));
    expect(() => find(none, 'darwin')).toThrow(/is a cluster/);
    expect(() => find(none, 'win32')).toThrow(
      expect.objectContaining({ code: 'OMNIKV_UNSUPPORTED_PLATFORM' }),
    );
    const { directory, cluster } = await fakeCluster({ nodeCount: 1 });
    writeFileSync(cluster.layout.clusterFile, 'format = 1\n');
    expect(() => find(directory)).toThrow(/cluster_id is missing/);
    mkdirSync(join(none, 'config'));
    writeFileSync(join(none, 'config/cluster.toml'), `format=1\ncluster_id="${'a'.repeat(32)}"\n`);
    expect(() => find(none)).toThrow(/contains no node configuration/);
  });
});

describe('config', () => {
  it('detects files that are each valid but inconsistent with each other', async () => {
    const { cluster } = await fakeCluster();
    const path = cluster.layout.nodeConfigFile(2);
    const text = readFileSync(path, 'utf8');
    const errorsFor = async (changed: string) => {
      writeFileSync(path, changed);
      const reports = await validateCluster(cluster);
      return reports.map((report) => report.error?.message ?? '');
    };
    expect(await errorsFor(text.replace('[1, 3]', '[1]'))).toEqual([
      '',
      expect.stringMatching(/config\/node2\.toml: pid and peers name the nodes 1, 2, but/),
      '',
    ]);
    expect(
      (await errorsFor(text.replace('configuration_id = 1', 'configuration_id = 2')))[1],
    ).toMatch(/configuration_id is 2, but node 1 has 1/);
    expect((await errorsFor(text.replace('# tick_ms = 10', 'tick_ms = 20')))[1]).toMatch(
      /tick_ms is 20/,
    );
    expect(
      (
        await errorsFor(
          text.replace(
            '# flexible_quorum = { read_quorum_size = 2',
            'flexible_quorum = { read_quorum_size = 3',
          ),
        )
      )[1],
    ).toMatch(
      /flexible_quorum is 3 to lead and 2 to accept, but node 1 has 2 to lead and 2 to accept/,
    );
    expect((await errorsFor('pid = "x"'))[1]).toMatch(/config\/node2\.toml:1: pid is "x"/);
  });
});

describe('destroy', () => {
  it('stops the nodes, and removes only what omnikv created', async () => {
    const { directory, cluster } = await fakeCluster();
    await startNodes(cluster, { pids: [1, 3], readiness: 'none' });
    writeFileSync(join(directory, 'logs', 'mine.log'), 'mine');
    writeFileSync(join(directory, 'mine.txt'), 'mine');
    const report = await destroyCluster(cluster);
    expect(report).toEqual({ stoppedCount: 2, keptPaths: ['logs/mine.log'], setAsidePaths: [] });
    expect(readdirSync(directory).sort()).toEqual(['logs', 'mine.txt']);
    const init = initAt(directory, { environment });
    expect((await init).pids).toEqual([1, 2, 3]);
  });
});
