/** Rebuilds the package before tests that run it, if a source is newer than the last build. */

import { execFileSync } from 'node:child_process';

import { isStale } from '../../scripts/build/staleness.js';

export function setup(): void {
  if (isStale()) execFileSync(process.execPath, ['scripts/build/main.js'], { stdio: 'inherit' });
}
