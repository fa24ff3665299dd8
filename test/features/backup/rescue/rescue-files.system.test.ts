/** A rescue and a self-replacement remove, move and overwrite only what omnikv has written. */

import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';

import { ClusterLayout } from '../../../../src/core/config/cluster-layout.ts';
import { silentLogger } from '../../../../src/core/base/platform/node/file-logger.ts';
import { nodeFileSystem as fileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import { listDataDirectory } from '../../../../src/core/log/storage/index.ts';
import {
  deleteCopy,
  isInOwnPlace,
  listDamagedCopies,
} from '../../../../src/features/hosts/cluster/damaged-copies.ts';
import {
  awaitRescue,
  requireSwappable,
  RescueHold,
} from '../../../../src/features/backup/rescue/rescue-hold.ts';
import { placeAt } from '../../../../src/core/cluster/directory/find-cluster.ts';
import { CLUSTER_FEATURES } from '../../../../src/features/cluster.ts';
import { initAt } from '../../../support/fake-cluster.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';

const ADDRESS = { kind: 'tcp', host: '127.0.0.1', port: 16_664 } as const;

function directoryWith(files: readonly string[], text = 'mine'): string {
  const directory = testDirectory();
  add(directory, files, text);
  return directory;
}

function add(directory: string, files: readonly string[], text = 'mine'): void {
  for (const path of files.map((file) => join(directory, file))) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }
}

function filesIn(directory: string): readonly string[] {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  return names.filter((name) => lstatSync(join(directory, name)).isFile()).sort();
}

async function rescue(directory: string): Promise<string | undefined> {
  requireSwappable(placeAt(directory, CLUSTER_FEATURES), { nodeCount: 1, sources: [] });
  const hold = await RescueHold.take(placeAt(directory, CLUSTER_FEATURES));
  try {
    await initAt(hold.staged.directory, { nodeCount: 1 });
    return await hold.swap(() => undefined);
  } finally {
    await hold.release();
  }
}

/** What a node's start does about a rescue. */
function start(directory: string) {
  const options = { http: undefined, logger: silentLogger };
  return awaitRescue(placeAt(directory, CLUSTER_FEATURES), options);
}

it('a rescue leaves all other files in data/ and data/rescue/, and so does the next start', async () => {
  const directory = directoryWith([]);
  await initAt(directory, { nodeCount: 1 });
  const others = ['rescue/node2/IDENTITY', 'rescue/new.txt', 'node1.bak/IDENTITY', 'node7/report'];
  add(join(directory, 'data'), others);
  expect(readdirSync((await rescue(directory))!)).toEqual(['config', 'node1']);
  expect(await start(directory)).toBe(false);
  expect(filesIn(join(directory, 'data'))).toEqual(expect.arrayContaining(others));
  expect(readdirSync(join(directory, 'data/rescue'))).toEqual(['new.txt', 'node2']);
});

it('a start discards the cluster that a killed rescue has staged', async () => {
  const directory = directoryWith(['data/rescue/old/config/node1.toml.12.tmp']);
  const network = { listen: ADDRESS, advertise: ADDRESS };
  const staged = join(directory, 'data/rescue/new');
  await initAt(staged, { nodeCount: 2, network });
  expect(await start(directory)).toBe(true);
  expect(readdirSync(join(directory, 'data'))).toEqual([]);
});

it.each([
  ['data/rescue', 'data/rescue'],
  ['data/rescue/new', 'data/rescue/new/notes.txt'],
  ['data/rescue/new', 'data/rescue/new/data/node1/CLOCK'],
  ['data/rescue/old', 'data/rescue/old/node2/IDENTITY'],
  ['data/rescue/old', 'data/rescue/old/config/app.toml'],
  ['data/node1', 'data/node1/report'],
  ['config/node1.toml', 'config/node1.toml'],
])('a rescue refuses if %s is taken by %s, which a start keeps too', async (taken, file) => {
  const directory = directoryWith([file]);
  await expect(rescue(directory)).rejects.toThrow(`needs the name ${join(directory, taken)},`);
  await start(directory);
  expect(filesIn(directory)).toEqual([file]);
});

it('a rescue refuses to stage its cluster in the place of its source', () => {
  const directory = directoryWith(['data/rescue/new/data/node2/IDENTITY']);
  const sources = [join(directory, 'data/rescue/new/data/node2')];
  expect(() =>
    requireSwappable(placeAt(directory, CLUSTER_FEATURES), { nodeCount: 1, sources }),
  ).toThrow('needs the name');
  expect(() =>
    requireSwappable(placeAt(directory, CLUSTER_FEATURES), { nodeCount: 1, sources: [] }),
  ).not.toThrow();
});

it('linked settings stay links, and lead to the settings of the rescued cluster', async () => {
  const [directory, shared] = [directoryWith([]), directoryWith([])];
  const { clusterId } = await initAt(directory, { nodeCount: 1 });
  const paths = ['cluster.toml', 'node1.toml'].map((name) => {
    const path = join(directory, 'config', name);
    writeFileSync(join(shared, name), readFileSync(path));
    rmSync(path);
    symlinkSync(join(shared, name), path);
    return path;
  });
  const aside = await rescue(directory);
  expect(paths.map((path) => lstatSync(path).isSymbolicLink())).toEqual([true, true]);
  expect(readFileSync(paths[0]!, 'utf8')).not.toContain(clusterId);
  expect(readFileSync(join(aside!, 'config/cluster.toml'), 'utf8')).toContain(clusterId);
});

it('a replacement deletes only the files of the earlier node, and no copy that the user has made', () => {
  const [aside, kept] = ['data.old-20270101T000000', 'data.old-20270101T000000.keep'];
  const others = ['config/app.toml', 'node1/log/notes.txt', 'node1/notes.txt'];
  const own = ['config/node1.toml', 'config/ca.key', 'node1/IDENTITY', 'node1/log/1-0.seg'];
  const directory = directoryWith([...others, ...own].map((file) => `${aside}/${file}`));
  const mark = JSON.stringify({ clusterId: 'a', pid: 1, atMs: 0, damage: '' });
  add(directory, [`${aside}/node1/damaged.json`, `${kept}/node1/damaged.json`], mark);
  const place = { fileSystem, layout: new ClusterLayout({ directory, fileSystem }) };
  for (const copy of listDamagedCopies(place).filter((each) => isInOwnPlace(place, each)))
    deleteCopy(place, copy, listDataDirectory(fileSystem, copy.path));
  expect(filesIn(join(directory, aside))).toEqual(others);
  expect(existsSync(join(directory, kept, 'node1/damaged.json'))).toBe(true);
});
