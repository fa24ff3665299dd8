/**
 * Summarises a run of CI, and exits with 1 unless tests ran and nothing failed.
 *
 * The argument is a directory in which each step has left `NAME.step` with its exit status and
 * duration, and each test step also Vitest's report, `NAME.json`.
 */

import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';

import { printSummary, readResults } from './results.js';

const directory = process.argv[2];

function readStep(name) {
  const [status, seconds] = readFileSync(join(directory, `${name}.step`), 'utf8').split(' ');
  const results = readResults(join(directory, `${name}.json`), name);
  const isExplained = status === '0' || results.some(({ failures }) => failures.length > 0);
  const failures = isExplained ? [] : [{ name: `step ${name}`, message: `exit status: ${status}` }];
  return { name, seconds: Number(seconds), results, failures };
}

const steps = readdirSync(directory)
  .filter((name) => name.endsWith('.step'))
  .map((name) => readStep(basename(name, '.step')));
process.exitCode = printSummary(steps) ? 0 : 1;
