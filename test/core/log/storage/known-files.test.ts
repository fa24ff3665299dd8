import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';

import { ClusterLayout } from '../../../../src/core/config/cluster-layout.ts';
import { nodeFileSystem as fileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import { cleanDirectory } from '../../../../src/core/log/storage/directory/data-directory.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';

it('a node calls none of the files unknown that omnikv keeps in its data directory', () => {
  const directory = testDirectory();
  const layout = new ClusterLayout({ directory, fileSystem });
  const data = layout.nodeDataDirectory(1);
  const pathOf = (method: string) => {
    const member: unknown = Reflect.get(layout, method);
    return typeof member === 'function' ? String(Reflect.apply(member, layout, [1])) : '';
  };
  const files = Object.getOwnPropertyNames(ClusterLayout.prototype)
    .filter((name) => name.endsWith('File'))
    .map(pathOf)
    .filter((path) => dirname(path) === data);
  expect(files).toContain(layout.founderFile(1));
  mkdirSync(data, { recursive: true });
  for (const path of [...files, join(data, 'stray')]) writeFileSync(path, '');
  expect(cleanDirectory(fileSystem, data).unknown).toEqual([join(data, 'stray')]);
});
