/** Runs scripts/upgrade.js, a rolling upgrade under load, from each release. */

import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { ROOT } from '../style/sources.js';

const UNAVAILABLE = 69;

it.for(['35b0596', '220eb36'])(
  'a rolling upgrade from %s fails no request, and enables the new operations',
  { timeout: 900_000 },
  (release, context) => {
    const { status, stdout, stderr } = spawnSync(
      process.execPath,
      ['scripts/upgrade.js', '--from', release],
      {
        cwd: ROOT,
        encoding: 'utf8',
      },
    );
    process.stdout.write(stdout + stderr);
    // Neither passed nor failed: nothing was tried.
    if (status === UNAVAILABLE) context.skip(stderr.trim());
    expect(status).toBe(0);
  },
);
