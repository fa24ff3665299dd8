import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, it, onTestFinished } from 'vitest';

import { MUTANTS } from '../bugbank/mutants.js';
import { ROOT } from '../style/sources.js';

it('`npm run bugbank` loads every mutant in plain Node, whatever the mutant imports', async () => {
  mkdirSync(join(ROOT, 'reports'), { recursive: true });
  const directory = mkdtempSync(join(ROOT, 'reports/bank-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const program = `
    import { loadBugBank } from './scripts/lab/load-bug-bank.js';
    const { MUTANTS } = await loadBugBank(process.argv[1]);
    process.stdout.write(JSON.stringify(MUTANTS.map(({ id }) => id)));`;
  const args = ['--input-type=module', '--eval', program, directory];
  const { stdout } = await execa(process.execPath, args, { cwd: ROOT });
  expect(JSON.parse(stdout)).toEqual(MUTANTS.map(({ id }) => id));
});
