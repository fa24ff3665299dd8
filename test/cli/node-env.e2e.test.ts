/** Test runners set NODE_ENV, and the commands that they start inherit it. */

import { expect, it } from 'vitest';
import { runCli } from '../support/cli.ts';

it('the command line does not look for TypeScript under NODE_ENV=test', async () => {
  const environment = { NODE_ENV: 'test', DEBUG: 'oclif:*:ts-path' };
  const { status, stderr } = await runCli(['completion', 'bash'], { environment });
  expect(status).toBe(0);
  expect(stderr).toContain('enableAutoTranspile is explicitly set to false');
});
