/**
 * A rolling upgrade under load, from the version before: scripts/upgrade.js, as a test that counts.
 */

import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { ROOT } from '../style/sources.js';

const UNAVAILABLE = 69;

it(
  'restart --rolling from the version before fails no request',
  { timeout: 900_000 },
  (context) => {
    const { status, stdout, stderr } = spawnSync(process.execPath, ['scripts/upgrade.js'], {
      cwd: ROOT,
      encoding: 'utf8',
    });
    process.stdout.write(stdout + stderr);
    // Neither passed nor failed: nothing was tried.
    if (status === UNAVAILABLE) context.skip(stderr.trim());
    expect(status).toBe(0);
  },
);
