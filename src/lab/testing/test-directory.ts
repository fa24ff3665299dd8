/**
 * Each test cluster has its own temporary directory, so that parallel tests cannot interfere.
 *
 * The reaper (reaper.ts), which cleans up after a test process that has died, never removes a
 * directory whose name lacks the prefix.
 */

import { mkdtempSync, realpathSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';

import { systemError } from '../../core/base/system-error.ts';

const PREFIX = 'omnikv-testing-';

/** The log's segment files are small, because each node preallocates them and a test writes little. */
export const TEST_SEGMENT_BYTES = 256 * 1024;

export function makeTestDirectory(): string {
  try {
    return mkdtempSync(join(realpathSync(tmpdir()), PREFIX));
  } catch (error) {
    throw systemError(error, 'no directory can be made for the cluster');
  }
}

export function isTestDirectory(path: string): boolean {
  return basename(path).startsWith(PREFIX);
}
