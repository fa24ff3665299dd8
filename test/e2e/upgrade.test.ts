/** Runs scripts/upgrade.js, a rolling upgrade under load, from earlier releases. */

import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { ROOT } from '../style/sources.js';
import { IS_WHOLE_SWEEP } from '../support/sweep.js';

const UNAVAILABLE = 69;
const TIMEOUT_MS = 1_200_000;
const OLDER = [
  '35b0596',
  '220eb36',
  '18c3494f',
  '38d8db21',
  '7d7b0918',
  'da5c3d9a',
  '22742a1d',
  '0a76e47e',
];
const PREVIOUS = '5d88333b';
const RELEASES = IS_WHOLE_SWEEP ? [...OLDER, PREVIOUS] : [PREVIOUS];

/** Most users upgrade from the previous release, so only that one gets the full load. */
function loadFor(release: string): string[] {
  const isFull = IS_WHOLE_SWEEP && release === PREVIOUS;
  return ['--concurrency', isFull ? '16' : '4', '--pause-ms', isFull ? '0' : '50'];
}

it.for(RELEASES)(
  'a rolling upgrade from %s fails no request, and enables the new operations',
  { timeout: TIMEOUT_MS },
  (release, context) => {
    const { status, stdout, stderr } = spawnSync(
      process.execPath,
      ['scripts/upgrade.js', '--from', release, ...loadFor(release)],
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
