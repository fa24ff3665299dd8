/**
 * Writes and locks while nodes are sick, in omnikv and in etcd.
 *
 * npm run bench -- sick --only slow-leader,stalled-leader,all-slow,starved-leader --duration 20
 *
 * This script compiles slow-disk.c and runs the trials under it, so every node inherits its filter.
 * A lock can only be lost if `--duration` is well above the TTL of 10 s.
 */

import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { execa } from 'execa';
import { interruption, runScript, withDirectory } from '../harness/script.ts';
import { missingFor } from '../peers/missing.ts';

const SOURCE = fileURLToPath(new URL('slow-disk.c', import.meta.url));
const TRIALS = fileURLToPath(new URL('./trials-process.ts', import.meta.url));

await runScript('sick', async () => {
  const missing = missingFor({ program: 'cc', debianPackage: 'gcc' });
  if (missing !== undefined) throw new Error(missing);
  await withDirectory(async (control) => {
    const slowDisk = join(control, 'slow-disk');
    await execa('cc', ['-O2', '-o', slowDisk, SOURCE]);
    const trials = [process.execPath, TRIALS, '--control', control, ...process.argv.slice(2)];
    const { exitCode } = await execa(slowDisk, [control, ...trials], {
      stdio: 'inherit',
      reject: false,
      cancelSignal: interruption,
      forceKillAfterDelay: 15_000,
    });
    process.exitCode = exitCode ?? 1;
  });
});
