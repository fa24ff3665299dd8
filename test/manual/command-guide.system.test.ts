/** The generated parts of the manual are current. This is a system test because it needs a fresh build. */

import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { ROOT } from '../style/sources.ts';

it.each([
  ['docs/reference/commands.md', 'scripts/command-guide.js'],
  ['docs/operate/emergency.md', 'scripts/emergency-guide.js'],
])('%s equals the output of npm run generate -- commands', (_, script) => {
  const options = { cwd: ROOT, encoding: 'utf8' } as const;
  const { status, stderr } = spawnSync(process.execPath, [script, '--check'], options);
  expect(stderr).toBe('');
  expect(status).toBe(0);
});
