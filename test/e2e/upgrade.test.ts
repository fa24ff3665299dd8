/** Runs scripts/upgrade.js, a rolling upgrade under load, from earlier releases. */

import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { ROOT } from '../style/sources.js';
import { IS_WHOLE_SWEEP, sweep } from '../support/sweep.js';
import { LOAD_PAUSE_MS } from '../support/until.js';

const UNAVAILABLE = 69;
const TIMEOUT_MS = 1_200_000;
const OLDER = ['35b0596', '220eb36', '18c3494f', '38d8db21', '7d7b0918', 'da5c3d9a', '22742a1d'];
const PREVIOUS = '0a76e47e';
const RELEASES = IS_WHOLE_SWEEP ? [...OLDER, PREVIOUS] : [PREVIOUS];
const WORKERS = sweep({ part: 4, whole: 16 });
const LOAD = ['--concurrency', String(WORKERS), '--pause-ms', String(LOAD_PAUSE_MS)];

it.for(RELEASES)(
  'a rolling upgrade from %s fails no request, and enables the new operations',
  { timeout: TIMEOUT_MS },
  (release, context) => {
    const { status, stdout, stderr } = spawnSync(
      process.execPath,
      ['scripts/upgrade.js', '--from', release, ...LOAD],
      {
        cwd: ROOT,
        encoding: 'utf8',
        // Vitest cannot interrupt a synchronous call.
        timeout: TIMEOUT_MS,
      },
    );
    process.stdout.write(stdout + stderr);
    // The release is unavailable, so the test is skipped.
    if (status === UNAVAILABLE) context.skip(stderr.trim());
    expect(status).toBe(0);
  },
);
