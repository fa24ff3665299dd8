import { writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { planRemoval } from '../../../src/core/cluster/directory/removal-plan.ts';
import { FakeCluster } from '../../support/fake-cluster.ts';

it('destroy knows every file that the layout has in run/ and logs/', async () => {
  const fake = await FakeCluster.create();
  onTestFinished(() => fake.remove());
  const { layout } = fake.cluster;
  const paths = [
    ...Object.keys(layout),
    ...Object.getOwnPropertyNames(Object.getPrototypeOf(layout)),
  ]
    // The command itself holds that lock.
    .filter((name) => name.endsWith('File') && name !== 'cliLockFile')
    .map((name) => Reflect.get(layout, name) as string | ((pid: number) => string))
    .map((member) => (typeof member === 'string' ? member : member.call(layout, 1)))
    .filter((path) => [layout.runDirectory, layout.logDirectory].includes(dirname(path)));
  expect(paths).toContain(layout.runFile(1));
  // Without their settings, nothing would show that the empty logs are a gateway's and an archiver's.
  for (const path of [...paths, layout.redisConfigFile, layout.backupConfigFile])
    writeFileSync(path, '');
  const { files } = await planRemoval(fake.cluster);
  expect(paths.filter((path) => !files.includes(path))).toEqual([]);
});
