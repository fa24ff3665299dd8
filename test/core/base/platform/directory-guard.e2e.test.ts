/**
 * A data directory has one holder, until that process releases it or dies in any way (D29, D36).
 */

import { spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';

import { linuxDirectoryGuard } from '../../../../src/core/base/platform/linux/directory-guard.ts';
import { nodeFileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import { nodeScheduler } from '../../../../src/core/base/platform/node/node-scheduler.ts';
import { NamedDirectoryGuard } from '../../../../src/core/base/platform/portable/directory-guard.ts';
import { listGuardFiles } from '../../../../src/core/base/platform/portable/guard-socket.ts';
import { GUARD_FILE } from '../../../../src/core/base/platform/ports/index.ts';
import { PersistentStorage } from '../../../../src/core/log/storage/index.ts';
import {
  fightForGuard,
  IN_OTHER_NETWORK,
  spawnRival,
  type GuardAdapter,
} from '../../../support/guard-fight.ts';
import { CountingRandom } from '../../../support/storage-bench.ts';

const BUSY = { code: 'OMNIKV_DATA_IN_USE', exit: 73 };
const [unshare = '', ...options] = IN_OTHER_NETWORK;
const hasNamespaces = spawnSync(unshare, [...options, 'true']).status === 0;

let directory: string;
let identity: string;
const children: ChildProcess[] = [];

beforeEach(() => {
  directory = mkdtempSync(`${tmpdir()}/omnikv-guard-`);
  identity = nodeFileSystem.status(directory)?.identity ?? '';
});

afterEach(() => {
  for (const child of children.splice(0)) child.kill('SIGKILL');
  rmSync(directory, { recursive: true });
});

/** A process that takes the guard and keeps it. */
async function holder(adapter: GuardAdapter, prefix?: readonly string[]): Promise<ChildProcess> {
  const child = spawnRival(directory, adapter, 'keep', prefix);
  children.push(child);
  if (child.stdout !== null) await once(child.stdout, 'data');
  return child;
}

const named = new NamedDirectoryGuard();

describe.each([
  ['linux', linuxDirectoryGuard],
  ['named', named],
] as const)('the data-directory guard (%s)', (adapter, guard) => {
  it('has one holder within a process, and leaves nothing behind when released', async () => {
    const held = await guard.acquire(identity, directory);
    await expect(guard.acquire(identity, directory)).rejects.toMatchObject(BUSY);
    await held.release();
    await held.release();
    expect(readdirSync(directory)).toEqual([]);
    const again = await guard.acquire(identity, directory);
    await again.release();
  });

  it('excludes other processes even while the holder is paused, and is freed by SIGKILL', async () => {
    const child = await holder(adapter);
    await expect(guard.acquire(identity, directory)).rejects.toMatchObject(BUSY);
    child.kill('SIGSTOP');
    await expect(guard.acquire(identity, directory)).rejects.toMatchObject(BUSY);
    child.kill('SIGKILL');
    await once(child, 'exit');
    const held = await guard.acquire(identity, directory);
    await held.release();
    expect(readdirSync(directory)).toEqual([]);
  });

  it('keeps a log from being opened twice, under any name of its directory', async () => {
    const ports = {
      fileSystem: nodeFileSystem,
      guard,
      scheduler: nodeScheduler,
      random: new CountingRandom(),
    };
    const logOptions = { segmentBytes: 4_096 };
    const log = await PersistentStorage.create<string>({
      path: `${directory}/data`,
      ports,
      logOptions,
    });
    log.submit([{ kind: 'appendOnPrefix', fromIdx: 0, entries: ['kept'] }]);
    await log.flush();
    const path = `${directory}/../${directory.split('/').at(-1) ?? ''}/data/`;
    await expect(PersistentStorage.open({ path, ports })).rejects.toMatchObject(BUSY);
    await log.close();
    const again = await PersistentStorage.open<string>({ path, ports, logOptions });
    expect(again.entries(0, 1)).toEqual(['kept']);
    await again.close();
  });

  it('never has two holders, even when many compete and some die while holding it', async () => {
    const adapters = [adapter, adapter, 'named', 'named'] as const;
    const report = await fightForGuard({ directory, adapters, durationMs: 1_500 });
    expect(report).toMatchObject({ twoAtOnce: 0, errors: '' });
  });

  it.runIf(hasNamespaces)('is shared by two containers that use one directory', async () => {
    await holder(adapter, IN_OTHER_NETWORK);
    await expect(guard.acquire(identity, directory)).rejects.toMatchObject(BUSY);
  });
});

describe('the guard with a name in the file system (D36)', () => {
  it('is stored beside the data however long the path is, and is found through any other path', async () => {
    const deep = join(directory, ...Array.from({ length: 4 }, () => 'd'.repeat(60)));
    mkdirSync(deep, { recursive: true });
    const held = await named.acquire('1:2', deep);
    expect(readdirSync(deep)).toEqual([expect.stringMatching(GUARD_FILE)]);
    const before = process.cwd();
    process.chdir(deep);
    try {
      await expect(named.acquire('1:2', '.')).rejects.toMatchObject(BUSY);
    } finally {
      process.chdir(before);
    }
    await held.release();
    expect(readdirSync(deep)).toEqual([]);
  });

  it('falls back to a short directory if it cannot be created beside the data, and is found from both', async () => {
    const none = join(directory, 'none');
    const held = await named.acquire(identity, none);
    await expect(named.acquire(identity, directory)).rejects.toMatchObject(BUSY);
    await held.release();
    const beside = await named.acquire(identity, directory);
    await expect(named.acquire(identity, directory)).rejects.toMatchObject(BUSY);
    await beside.release();
  });

  it('is released if the check for holders fails, and that error is not reported as busy', async () => {
    const child = await holder('named');
    child.kill('SIGKILL');
    await once(child, 'exit');
    const failing = new NamedDirectoryGuard({
      isRunning: () => Promise.reject(Object.assign(new Error('EMFILE'), { code: 'EMFILE' })),
    });
    const taken = failing.acquire(identity, directory);
    await expect(taken).rejects.toMatchObject({ code: 'OMNIKV_PROCESS_LIMIT' });
    expect(readdirSync(directory)).toHaveLength(1);
  });

  it('removes the files of dead holders, and no other files', async () => {
    const child = await holder('named');
    const [name = ''] = readdirSync(directory);
    child.kill('SIGKILL');
    await once(child, 'exit');
    writeFileSync(join(directory, 't-00000000'), 'a file');
    writeFileSync(join(directory, 'g-1-2-3-00000000'), 'a file');
    const held = await named.acquire(identity, directory);
    expect(readdirSync(directory)).not.toContain(name);
    await held.release();
    expect(readdirSync(directory).sort()).toEqual(['g-1-2-3-00000000', 't-00000000']);
  });

  it("treats a refused connection as a free guard only if the holder's process is dead", async () => {
    // macOS refuses connections when the backlog is full. A socket without a listener simulates
    // that.
    const child = await holder('named');
    const file = listGuardFiles(directory)[0];
    const asked: number[] = [];
    const isRunning = ({ osPid }: { readonly osPid: number }): Promise<boolean> => {
      asked.push(osPid);
      return Promise.resolve(true);
    };
    const careful = new NamedDirectoryGuard({ isRunning });
    child.kill('SIGKILL');
    await once(child, 'exit');
    await expect(careful.acquire(identity, directory)).rejects.toMatchObject(BUSY);
    expect(new Set(asked)).toEqual(new Set([file?.owner?.osPid]));
    // A copied socket does not match the identity in its name, so its owner is not checked.
    const copy = join(directory, 'copy');
    mkdirSync(copy);
    const server = createServer().listen(join(copy, 'x'));
    await once(server, 'listening');
    spawnSync('mv', [join(copy, 'x'), join(copy, file?.name ?? '')]);
    await new Promise((resolve) => server.close(resolve));
    const held = await careful.acquire('of the copy', copy);
    await held.release();
    expect(readdirSync(copy)).toEqual([]);
  });
});
