/** Nodes of `replicate` beside those of the last release, in this process. */

import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';

import type { replicate } from '../../src/index.ts';
import { HIGHEST_LEVEL } from '../../src/core/store/kv/model/format-constants.ts';
import { all, closeAll, testNodes, withCode } from '../features/machine/embedded/nodes.ts';
import { releasedBuild, SUPPORTED_COMMIT, SUPPORTED_LEVEL } from '../support/released-build.ts';

let released: { readonly run: typeof replicate };
beforeAll(async () => {
  const library = await import(join(await releasedBuild(SUPPORTED_COMMIT), 'dist/esm/index.js'));
  released = { run: library.replicate };
}, 600_000);

it('three nodes upgrade one by one and roll back, and hand-overs and backups work meanwhile', async () => {
  const { path, start, startThree } = testNodes();
  const nodes = await startThree('a', released);
  const items: string[] = [];
  for (const isUpgrade of [true, false]) {
    for (const at of [0, 1, 2]) {
      await nodes[at]!.close();
      items.push(`while ${at} is down`);
      await nodes[(at + 1) % 3]!.submit(items.at(-1)!);
      nodes[at] = await start('a', at + 1, isUpgrade ? {} : released);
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
  const earlier = start('from-1', 1, { ids: [1], ...released });
  if (HIGHEST_LEVEL > SUPPORTED_LEVEL)
    await expect(earlier).rejects.toMatchObject(withCode('OMNIKV_UNSUPPORTED_FORMAT'));
  else expect(await (await earlier).read(all)).toEqual(items.slice(0, 1));
});
