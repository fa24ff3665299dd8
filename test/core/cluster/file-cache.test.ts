/** A value derived from a file is recomputed only when the file changes. */

import { writeFileSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { Cluster } from '../../../src/core/cluster/index.ts';
import { untilChanged } from '../../../src/core/cluster/directory/file-cache.ts';
import { nodeFileSystem } from '../../../src/core/base/platform/node/node-file-system.ts';
import { testDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

it('a file is read again only after it is changed or replaced', async () => {
  const directory = testDirectory();
  const path = join(directory, 'file');
  const cluster = { fileSystem: nodeFileSystem } as Cluster;
  let reads = 0;
  const read = (of = cluster) => {
    return untilChanged(of, path, () => {
      reads += 1;
      return Buffer.from(nodeFileSystem.readFile(path)).toString();
    });
  };
  writeFileSync(path, 'one');
  expect([read(), read(), reads]).toEqual(['one', 'one', 1]);
  // Two changes within one tick of the file system's clock look like one.
  await until(() => {
    writeFileSync(path, 'two');
    return read() === 'two';
  }, 'what was written is read');
  const before = reads;
  writeFileSync(`${path}.new`, 'six');
  await rename(`${path}.new`, path);
  expect([read(), read(), reads]).toEqual(['six', 'six', before + 1]);
  expect(read({ ...cluster })).toBe('six');
  expect(reads).toBe(before + 2);
});
