/** Nodes of `replicate` upgrade from the previous release one by one, go back, and upgrade again. */

import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, it, onTestFinished } from 'vitest';

import * as current from '../../src/index.ts';
import { silentLogger as logger } from '../../src/core/base/platform/node/file-logger.ts';
import { HIGHEST_LEVEL } from '../../src/core/store/kv/model/format-constants.ts';
import type { AnyMachine } from '../../src/features/machine/state/machine.ts';
import { all, closeAll, testNodes, withCode } from '../features/machine/embedded/nodes.ts';
import { bankWith } from '../features/machine/replica/verification-scenarios.ts';
import { releasedBuild, SUPPORTED_COMMIT, SUPPORTED_LEVEL } from '../support/released-build.ts';
import { until } from '../support/until.ts';

type Library = typeof current;
type Node = current.ReplicatedNode<object, unknown, unknown>;

const IDS = [1, 2, 3];
let released: Library;

beforeAll(async () => {
  released = await import(join(await releasedBuild(SUPPORTED_COMMIT), 'dist/esm/index.js'));
}, 600_000);

it('no check stops a correct machine in any mix of releases, and other code stops only until the upgrade is finished', async () => {
  const root = mkdtempSync(join(tmpdir(), 'omnikv-machine-upgrade-'));
  const nodes = new Map<number, Node>();
  onTestFinished(async () => {
    await Promise.all([...nodes.values()].map((node) => node.close()));
    rmSync(root, { recursive: true });
  });
  const peers = Object.fromEntries(IDS.map((id) => [id, join(root, `${id}.sock`)]));
  const start = async (id: number, library: Library, machine: AnyMachine = bankWith(1)) => {
    await nodes.get(id)?.close();
    const options = { dir: join(root, String(id)), node: id, peers, deadlineMs: 60_000, logger };
    nodes.set(id, await library.replicate(machine, options));
  };
  let balance = 1_000;
  const withdraw = async (id: number, padding = ''): Promise<void> => {
    expect(await nodes.get(id)!.submit({ amount: 1, padding })).toBe((balance -= 2));
  };
  const roll = async (library: Library): Promise<void> => {
    for (const id of IDS) {
      await start(id, library);
      for (const each of IDS) await withdraw(each);
    }
  };
  const snapshotsOf = (id: number): string[] =>
    readdirSync(join(root, String(id), 'data/snap')).filter((name) => name.endsWith('.snap'));
  const passSnapshot = async (): Promise<void> => {
    const before = new Set(IDS.flatMap(snapshotsOf));
    for (let count = 0; count < 10; count++) await withdraw(1, 'x'.repeat(1_000_000));
    const hasNew = (id: number): boolean => snapshotsOf(id).some((name) => !before.has(name));
    await until(() => IDS.every(hasNew), 'all nodes have a new snapshot');
  };

  await Promise.all(IDS.map((id) => start(id, released)));
  await passSnapshot();
  await roll(current);
  // The previous release then loads a snapshot that this one wrote.
  await passSnapshot();
  await roll(released);
  await start(1, current);
  await expect(nodes.get(1)!.finishUpgrade()).rejects.toMatchObject({
    code: 'OMNIKV_UPGRADE_PENDING',
  });
  await roll(current);
  await expect(start(3, current, bankWith(5))).rejects.toMatchObject({
    code: 'OMNIKV_COMMAND_DIVERGED',
  });
  await start(3, current);

  await nodes.get(1)!.finishUpgrade();
  for (const id of IDS) {
    await nodes.get(id)!.read(() => 0);
    await start(id, current, bankWith(5));
  }
  expect(await nodes.get(1)!.submit({ amount: 1 })).toBe((balance -= 6));
  await expect(start(3, released)).rejects.toThrow('version 10 of snapshots is not known');
  await start(3, current);
  for (const node of nodes.values())
    expect(await node.read((state) => state)).toMatchObject({ balance });
});

it('three nodes upgrade one by one and roll back, and hand-overs and backups work meanwhile', async () => {
  const { path, start, startThree } = testNodes();
  const nodes = await startThree('a', { run: released.replicate });
  const items: string[] = [];
  for (const isUpgrade of [true, false]) {
    for (const at of [0, 1, 2]) {
      await nodes[at]!.close();
      items.push(`while ${at} is down`);
      await nodes[(at + 1) % 3]!.submit(items.at(-1)!);
      nodes[at] = await start('a', at + 1, { run: (isUpgrade ? current : released).replicate });
      for (const node of nodes) expect(await node.read(all)).toEqual(items);
      if (!isUpgrade || at > 0) continue;
      await nodes[0].handOver(2);
      const { members } = await nodes[0].status({ deadlineMs: 60_000 });
      expect(members.map(({ appliedIdx = 0 }) => appliedIdx > 0)).toEqual([true, true, true]);
      await nodes[0].backup(path('backup'));
    }
  }
  await closeAll(nodes);

  for (const [source, count] of [
    ['backup', 1],
    ['a/3', items.length],
  ] as const) {
    const node = await start(`from-${count}`, 1, { ids: [1], restoreFrom: path(source) });
    expect(await node.read(all)).toEqual(items.slice(0, count));
    await node.close();
  }
  // A restored cluster is new, so it starts at the highest level.
  const earlier = start('from-1', 1, { ids: [1], run: released.replicate });
  if (HIGHEST_LEVEL > SUPPORTED_LEVEL)
    await expect(earlier).rejects.toMatchObject(withCode('OMNIKV_UNSUPPORTED_FORMAT'));
  else expect(await (await earlier).read(all)).toEqual(items.slice(0, 1));
});
