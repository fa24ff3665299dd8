/**
 * docs/commands.md says what the commands say of themselves. Here, as the build is fresh.
 */

import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { ROOT } from '../style/sources.js';

it('docs/commands.md is what npm run docs:commands makes', () => {
  const options = { cwd: ROOT, encoding: 'utf8' } as const;
  const { status, stderr } = spawnSync(
    process.execPath,
    ['scripts/command-guide.js', '--check'],
    options,
  );
  expect(stderr).toBe('');
  expect(status).toBe(0);
});
