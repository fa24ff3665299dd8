/** S15: what a cluster may change in a directory that it shares with an application. */

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';

import {
  createKey,
  ensureAuthority,
  readAuthority,
} from '../../../src/features/hosts/certificates/index.ts';
import { nodeFileSystem as fileSystem } from '../../../src/core/base/platform/node/node-file-system.ts';
import { writeSettings } from '../../../src/core/cluster/directory/cluster-files.ts';
import {
  findHiddenFiles,
  refreshIgnoreFiles,
} from '../../../src/core/cluster/directory/ignore-files.ts';
import {
  destroyCluster,
  findCluster,
  initCluster,
  ownerOf,
} from '../../../src/core/cluster/index.ts';
import { removeGroupAccess } from '../../../src/features/hosts/cluster/group-access.ts';
import { FakeCluster } from '../../support/fake-cluster.ts';
import { addForeignFiles } from '../../support/foreign-files.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';
import { placeAt } from '../../../src/core/cluster/directory/find-cluster.ts';
import { WITH_GATEWAY } from '../../../src/features/redis/cluster/feature.ts';
import type { InitClusterOptions } from '../../../src/core/cluster/init-cluster.ts';

const ADDRESS = { kind: 'tcp', host: '127.0.0.1', port: 16_664 } as const;
const NETWORK = { network: { listen: ADDRESS, advertise: ADDRESS } };

function project() {
  const { root, directory } = new FakeCluster({ below: 'project' });
  onTestFinished(() => rmSync(root, { recursive: true }));
  const path = (name: string) => join(directory, name);
  return {
    root,
    directory,
    path,
    place: placeAt(directory, CLUSTER_FEATURES),
    read: (name: string) => readFileSync(path(name), 'utf8'),
    write(name: string, text: string) {
      mkdirSync(dirname(path(name)), { recursive: true });
      writeFileSync(path(name), text);
    },
    init: (more: Partial<InitClusterOptions> = {}) =>
      initCluster({ features: CLUSTER_FEATURES, directory, nodeCount: 1, mode: 'new', ...more }),
    destroy: () => destroyCluster(findCluster({ features: CLUSTER_FEATURES, directory })),
    files: () =>
      readdirSync(directory, { recursive: true, encoding: 'utf8' })
        .filter((name) => !lstatSync(path(name)).isDirectory())
        .sort(),
  };
}

it.each(
  `config/cluster.toml config/node1.toml config/node9.toml config/founding config/redis.toml data/node1/report
  data/node1.tmp/report data/node1.members.json data/rescue/committed.json logs/node1.log logs/node1.log.1
  logs/redis.log run/cli.lock run/cli.lock.json run/links.json run/node1.json run/node1.sock run/redis.json
  run/redis.sock run/sockets run/unused tls/ca.key tls/ca.pem tls/phase.json`.split(/\s+/),
)('init refuses before any change if an application has %s, even with --force', async (name) => {
  const { directory, init, files } = project();
  const describe = addForeignFiles(directory, [name]);
  const before = describe();
  for (const mode of ['new', 'replace'] as const) {
    await expect(init({ ...NETWORK, additions: [WITH_GATEWAY], mode })).rejects.toMatchObject({
      code: 'OMNIKV_CLUSTER_EXISTS',
      message: expect.stringContaining(`${name.replace('/report', '')} does not belong`) as string,
      suggestions: [expect.stringContaining('--dir')],
    });
  }
  expect([describe(), files()]).toEqual([before, [name]]);
});

describe('a damaged or edited file still belongs to the cluster', () => {
  const DAMAGE: Readonly<Record<string, (text: string) => string>> = {
    emptied: () => '',
    zeroed: (text) => '\0'.repeat(text.length),
    mistyped: (text) => `${text}\nprot = = 1\n`,
  };
  const NAMES = [
    'config/node1.toml',
    'config/redis.toml',
    'data/node1/IDENTITY',
    'tls/ca.pem',
    'tls/ca.key',
  ];

  it.each(Object.keys(DAMAGE))('--force and destroy clear files that were %s', async (how) => {
    const { init, destroy, read, write, files, directory } = project();
    const damage = (name: string) => write(name, DAMAGE[how]!(read(name)));
    await init({ ...NETWORK, additions: [WITH_GATEWAY] });
    for (const name of [
      'config/cluster.toml',
      ...NAMES.filter((each) => each !== 'config/node1.toml'),
    ])
      damage(name);
    write('run/node1.json', 'garbage');
    const { movedTo } = await init({ ...NETWORK, mode: 'replace' });
    expect(readdirSync(join(movedTo!, 'config'))).toEqual([
      'ca.key',
      'ca.pem',
      'cluster.toml',
      'node1.toml',
    ]);
    rmSync(movedTo!, { recursive: true });
    for (const name of NAMES) damage(name);
    expect((await destroy()).keptPaths).toEqual([]);
    expect([files(), readdirSync(directory)]).toEqual([[], []]);
  });

  it.each([
    ['config/redis.toml', 'port = 6380\r\nnames = [\r\n  "db1",\r\n]\r\n', 'own'],
    ['config/redis.toml', '\uFEFF"port" = 6380', 'own'],
    ['config/redis.toml', 'host = "cache"\nport = 6379', 'foreign'],
    ['config/redis.toml', '[production]\nport = 6379', 'foreign'],
    ['config/backup.toml', '# mine\nlocation = "s3://b/p"\nkeep = "1d"', 'own'],
    ['config/node1.toml', 'configuration_id = 1\npid = 1\npeers = []', 'own'],
    ['config/node1.toml', '# Node 1 of this cluster. Made by `omnikv init`; edit it.\nx', 'own'],
    ['config/node1.toml', '# our omnikv client\npeers = []', 'foreign'],
    ['logs/redis.log', '1:M Ready\n{"time":"t","level":"info","event":"started"}\n', 'shared'],
  ])('%s with %j is %s', (name, text, owner) => {
    const { write, place, path } = project();
    write(name, text);
    expect(ownerOf(place, path(name))).toBe(owner);
  });
});

describe('without features', () => {
  const THEIRS = ['config/backup.toml', 'config/redis.toml', 'tls/ca.key', 'tls/ca.pem'];

  it("--force and destroy leave the features' files as they are", async () => {
    const { init, read, write, directory } = project();
    await init({ ...NETWORK, additions: [WITH_GATEWAY] });
    write('config/backup.toml', 'location = "/mnt/archive"');
    const before = THEIRS.map(read);
    await init({ features: [], mode: 'replace' });
    const { keptPaths } = await destroyCluster(findCluster({ directory, features: [] }));
    expect([keptPaths.toSorted(), THEIRS.map(read)]).toEqual([THEIRS, before]);
  });

  it('init does not take the place of a rescue that is still to be completed', async () => {
    const { init, write } = project();
    write('data/rescue/committed.json', '{"aside":"data.old-20270101T000000"}');
    await expect(init({ features: [] })).rejects.toMatchObject({ code: 'OMNIKV_CLUSTER_EXISTS' });
  });
});

describe('the key of the authority', () => {
  it("is never a project's key, also when a running cluster gets its first port", async () => {
    const { write, place, files } = project();
    write('tls/ca.key', createKey().privateKey);
    await expect(ensureAuthority(place.layout, 'ab'.repeat(16))).rejects.toThrow(
      'ca.key does not belong',
    );
    expect(files()).toEqual(['tls/ca.key']);
  });

  it.each([['ca-omnikv-draft.key'], ['ca-omnikv-draft.key', 'ca.key']])(
    'survives a creation that was killed after %s',
    async (...names) => {
      const { write, place, files } = project();
      const { privateKey } = createKey();
      for (const name of names) write(`tls/${name}`, privateKey);
      await ensureAuthority(place.layout, 'ab'.repeat(16));
      expect(readAuthority(place.layout).privateKey).toBe(privateKey);
      expect(files()).toEqual(['tls/ca.key', 'tls/ca.pem']);
    },
  );
});

describe('a link', () => {
  it('to settings stays, and its target keeps its mode', () => {
    const { root, path } = project();
    const [target, middle] = [join(root, 'managed.toml'), join(root, 'middle.toml')];
    writeFileSync(target, 'old', { mode: 0o640 });
    symlinkSync('managed.toml', middle);
    symlinkSync('../middle.toml', path('redis.toml'));
    writeSettings(fileSystem, path('redis.toml'), 'new');
    expect([path('redis.toml'), middle].map((each) => lstatSync(each).isSymbolicLink())).toEqual([
      true,
      true,
    ]);
    expect([readFileSync(target, 'utf8'), statSync(target).mode & 0o777]).toEqual(['new', 0o640]);
    rmSync(target);
    expect(() => writeSettings(fileSystem, path('redis.toml'), 'new')).toThrow(
      'target does not exist',
    );
  });

  it('to a folder of logs loses neither that folder nor the log of another cluster', async () => {
    for (const logs of [[], ['node1.log']]) {
      const { root, path, init, destroy } = project();
      mkdirSync(join(root, 'logs'));
      symlinkSync(join(root, 'logs'), path('logs'));
      await init();
      for (const name of logs)
        writeFileSync(join(root, 'logs', name), '{"time":"t","level":"info","event":"e"}\n');
      expect((await destroy()).keptTargets).toMatchObject([{ link: path('logs') }]);
      expect(readdirSync(join(root, 'logs'))).toEqual(logs);
    }
  });

  it("is not followed by destroy into another cluster's data, or from inside a node's data", async () => {
    const [own, other] = [project(), project()];
    await Promise.all([own.init({ nodeCount: 2 }), other.init()]);
    const before = other.files();
    rmSync(own.path('data/node1'), { recursive: true });
    symlinkSync(other.path('data/node1'), own.path('data/node1'));
    symlinkSync(other.directory, own.path('data/node2/elsewhere'));
    expect([...(await own.destroy()).keptPaths].sort()).toEqual([
      'data/node1',
      'data/node2/elsewhere',
    ]);
    expect(other.files()).toEqual(before);
  });
});

it("destroy keeps a socket at which another program's server listens", async () => {
  const { init, destroy, path } = project();
  await init();
  const server = createServer((socket) => socket.destroy()).listen(path('run/redis.sock'));
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  expect((await destroy()).keptPaths).toEqual(['run/redis.sock']);
});

it('--force moves a committed rescue aside, so that no start completes it', async () => {
  const { init, write, path, files } = project();
  await init();
  await initCluster({
    features: CLUSTER_FEATURES,
    directory: path('data/rescue/new'),
    nodeCount: 1,
    mode: 'new',
  });
  write('data/rescue/committed.json', '{"aside":"data.old","data":[],"files":[]}');
  write('data/rescue/notes.txt', 'mine');
  const { movedTo } = await init({ mode: 'replace' });
  expect(readdirSync(join(movedTo!, 'rescue'))).toEqual(['committed.json', 'new']);
  expect(files().filter((name) => name.startsWith('data/rescue'))).toEqual([
    'data/rescue/notes.txt',
  ]);
});

it("run takes the group's write bit from a shared run/, and from the cluster's own files", async () => {
  const { init, write, path, directory } = project();
  await init();
  write('run/app.pid', '1');
  execFileSync('chmod', ['-R', 'g+rwX', directory]);
  removeGroupAccess(directory, CLUSTER_FEATURES);
  const names = ['run', 'run/app.pid', 'data', 'data/node1/log', 'config/node1.toml'];
  const groupBits = names.map((name) => (statSync(path(name)).mode >> 3) & 7);
  expect(groupBits).toEqual([5, 6, 0, 0, 0]);
});

describe('the ignore files', () => {
  it("leave a project's tls/ca.pem visible until it is gone, and name what they hide", async () => {
    const { init, write, read, path, directory } = project();
    for (const name of ['tls/ca.pem', 'logs/redis.log', '.dockerignore']) write(name, 'mine\n');
    await init();
    const hides = () =>
      ['.gitignore', '.dockerignore'].map((name) => /^\/tls\/ca\.pem$/m.test(read(name)));
    expect(hides()).toEqual([false, false]);
    expect(findHiddenFiles(placeAt(directory, CLUSTER_FEATURES))).toEqual(['logs/redis.log']);
    renameSync(path('tls/ca.pem'), path('tls/db.pem'));
    refreshIgnoreFiles(placeAt(directory, CLUSTER_FEATURES));
    expect(hides()).toEqual([true, true]);
  });

  it.each(['replaced-20270101.omnikv', 'jobs-1.omnikv', 'config/redis.password'])(
    'outlive destroy while they hide %s',
    async (name) => {
      const { init, destroy, write, path } = project();
      await init();
      write(name, 'secret');
      await destroy();
      expect(existsSync(path('.gitignore'))).toBe(true);
    },
  );
});
