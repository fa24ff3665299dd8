/**
 * docs/reference/commands.md matches the commands' own help. This is a system test because it needs a fresh
 * build.
 */

import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { ROOT } from '../style/sources.js';

it('docs/reference/commands.md equals the output of npm run docs:commands', () => {
  const options = { cwd: ROOT, encoding: 'utf8' } as const;
  const { status, stderr } = spawnSync(
    process.execPath,
    ['scripts/command-guide.js', '--check'],
    options,
  );
  expect(stderr).toBe('');
  expect(status).toBe(0);
});
