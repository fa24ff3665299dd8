/**
 * Node 20 pads the name of an abstract socket and later versions do not. A process of omnikv 0.10.0
 * may run on either, so the guard must exclude both spellings (D29).
 */

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { linuxDirectoryGuard } from '../../../../../src/core/base/platform/linux/directory-guard.ts';
import { nodeFileSystem } from '../../../../../src/core/base/platform/node/node-file-system.ts';

const directory = mkdtempSync(join(tmpdir(), 'omnikv-guard-names-'));
const identity = nodeFileSystem.status(directory)!.identity;
afterAll(() => rmSync(directory, { recursive: true }));

/** Perl binds exactly the bytes that it is given, independently of any version of Node. */
const HOLDER = `use Socket; $| = 1;
  socket(S, AF_UNIX, SOCK_STREAM, 0) or die;
  bind(S, pack("S a$ARGV[1]", AF_UNIX, "\\0$ARGV[0]")) or exit 73;
  listen(S, 1); print "held\\n"; <STDIN>;`;
const holderOf = (length: string) => ['-e', HOLDER, `omnikv-data-${identity}`, length];
const canRun = process.platform === 'linux' && spawnSync('perl', ['-MSocket', '-e1']).status === 0;

it.runIf(canRun).each([
  ['a padded', '108'],
  ['an unpadded', '*'],
])('a directory that is held under %s name is in use until its holder exits', async (_, length) => {
  const holder = spawn('perl', holderOf(length));
  await once(holder.stdout, 'data');
  try {
    const acquiring = linuxDirectoryGuard.acquire(identity);
    await expect(acquiring).rejects.toMatchObject({ code: 'OMNIKV_DATA_IN_USE' });
  } finally {
    holder.stdin.end();
    await once(holder, 'exit');
  }
  await (await linuxDirectoryGuard.acquire(identity)).release();
});

it.runIf(canRun)('a held directory cannot be taken under the padded name', async () => {
  const guard = await linuxDirectoryGuard.acquire(identity);
  const { status } = spawnSync('perl', holderOf('108'));
  await guard.release();
  expect(status).toBe(73);
});
