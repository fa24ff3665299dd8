/** Empty directories that are removed however a test ends. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, onTestFinished } from 'vitest';

function directoryUntil(hook: (remove: () => void) => void): string {
  const directory = mkdtempSync(join(tmpdir(), 'omnikv-test-'));
  hook(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** For a test or its `beforeEach`. The directory is removed after the test's `afterEach` hooks. */
export function testDirectory(): string {
  return directoryUntil(onTestFinished);
}

/** For the top level of a file or a `describe` block, but not for a hook. Its tests share the directory. */
export function suiteDirectory(): string {
  return directoryUntil(afterAll);
}
