/** Whatever an interrupted command leaves behind, the next command removes or names it. */

import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { withCliLock } from '../../../src/core/cluster/directory/cli-lock.ts';
import { planRemoval, removeAll } from '../../../src/core/cluster/directory/removal-plan.ts';
import { findCluster, finishDestroy, initCluster } from '../../../src/core/cluster/index.ts';
import { FakeCluster } from '../../support/fake-cluster.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';

async function create(): Promise<FakeCluster> {
  const fake = await FakeCluster.create({ nodeCount: 1 });
  onTestFinished(() => rmSync(fake.root, { recursive: true, force: true }));
  return fake;
}

it('names and finishes a destroy that was interrupted before any of its removals', async () => {
  const { files } = await planRemoval((await create()).cluster);
  for (let doneCount = 0; doneCount <= files.length; doneCount++) {
    const { cluster, directory } = await create();
    let leftCount = doneCount;
    const remove = (path: string): void => {
      if (leftCount-- === 0) throw new Error('killed');
      cluster.fileSystem.remove(path);
    };
    const killed = { ...cluster, fileSystem: { ...cluster.fileSystem, remove } };
    const plan = await planRemoval(cluster);
    expect(() => removeAll(killed, plan)).toThrow('killed');
    expect(() => findCluster({ features: CLUSTER_FEATURES, directory })).toThrow(
      'interrupted omnikv destroy',
    );
    expect(await finishDestroy(directory, CLUSTER_FEATURES)).toMatchObject({ keptPaths: [] });
    expect(readdirSync(directory)).toEqual([]);
  }
});

it('never mistakes a cluster, even without its marker, for an interrupted destroy', async () => {
  const { cluster, directory } = await create();
  writeFileSync(cluster.layout.destroyedFile, '');
  expect(await finishDestroy(directory, CLUSTER_FEATURES)).toBeUndefined();
  await initCluster({ features: CLUSTER_FEATURES, directory, nodeCount: 1, mode: 'replace' });
  rmSync(cluster.layout.clusterFile);
  expect(await finishDestroy(directory, CLUSTER_FEATURES)).toBeUndefined();
  expect(() => findCluster({ features: CLUSTER_FEATURES, directory })).toThrow(
    'an init or restore was interrupted',
  );
});

it('removes the temporary files of dead processes, and no others', async () => {
  const { cluster, directory } = await create();
  const dead = spawnSync('true').pid;
  const left = [
    `run/links.json.${dead}.tmp`,
    `run/probe${dead}.sock`,
    `config/node4.toml.${dead}.tmp`,
  ];
  const kept = [`run/node1.json.${process.pid}.tmp`, `config/notes.${dead}.tmp`];
  for (const name of [...left, ...kept]) writeFileSync(join(directory, name), '');
  await withCliLock(cluster, {}, () => undefined);
  expect([...left, ...kept].filter((name) => existsSync(join(directory, name)))).toEqual(kept);
});
