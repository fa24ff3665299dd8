import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';

import {
  encodeAddressesFile,
  readAddressesFile,
} from '../../../../src/core/config/addresses-file.ts';
import { silentLogger } from '../../../../src/core/base/platform/node/file-logger.ts';
import { nodeAsyncFiles } from '../../../../src/core/base/platform/node/node-async-files.ts';
import { nodeFileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import { CacheWriter } from '../../../../src/core/base/platform/cache-writer.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';

const rosterAt = (idx: number) => ({ idx, lastPid: 3, nodes: [] });
const failureEvent = 'addresses-not-saved';

describe('the writer of addresses.json (R8)', () => {
  it('saves the latest roster privately, and skips those that came during a write', async () => {
    const directory = testDirectory();
    const path = join(directory, 'addresses.json');
    writeFileSync(`${path}.tmp`, 'left by a crash');
    const replace = vi.fn(nodeAsyncFiles.replace.bind(nodeAsyncFiles));
    const writer = new CacheWriter({
      files: { replace },
      path,
      logger: silentLogger,
      failureEvent,
    });
    writer.save(encodeAddressesFile(rosterAt(1)));
    await Promise.resolve();
    for (const idx of [2, 3, 4]) writer.save(encodeAddressesFile(rosterAt(idx)));
    await writer.saved;
    expect(replace).toHaveBeenCalledTimes(2);
    expect(readAddressesFile(nodeFileSystem, path)).toEqual(rosterAt(4));
    expect(readdirSync(directory)).toEqual(['addresses.json']);
    expect(statSync(path).mode & 0o777).toBe(0o600);
  });

  it('only logs a failure', async () => {
    const warn = vi.fn();
    const path = join(testDirectory(), 'gone', 'addresses.json');
    const logger = { ...silentLogger, warn };
    const writer = new CacheWriter({ files: nodeAsyncFiles, path, logger, failureEvent });
    writer.save(encodeAddressesFile(rosterAt(1)));
    await writer.saved;
    expect(warn).toHaveBeenCalledWith('addresses-not-saved', expect.anything());
  });
});
