/**
 * Summarises a run of CI or of the release check: the duration of each step, the slowest test files, the skipped tests, the
 * failures, and finally `N passed, N failed`. Exits with 1 unless tests ran and nothing failed. A
 * skipped test counts as failed unless expected-skips.js lists it.
 *
 * The argument is a directory in which each step has left `NAME.step` with its exit status and
 * duration, and each test step also Vitest's report, `NAME.json`.
 */

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join, relative } from 'node:path';

import { EXPECTED_SKIPS } from './expected-skips.js';

const SLOWEST_FILES = 20;
const MESSAGE_LINES = 12;
const UNEXPECTED_SKIP =
  'The test was skipped. Install what it needs, or give the reason in .ci/expected-skips.js.';

const directory = process.argv[2];

function readReport(path) {
  if (!existsSync(path)) return { numPassedTests: 0, testResults: [] };
  return JSON.parse(readFileSync(path, 'utf8'));
}

/** A file can fail without a failed test, for example when it does not load. */
function failuresOf(file) {
  if (file.status !== 'failed') return [];
  const path = relative('.', file.name);
  const tests = file.assertionResults.filter((test) => test.status === 'failed');
  if (tests.length === 0) return [{ name: path, message: file.message }];
  return tests.map((test) => ({
    name: `${path}: ${test.fullName}`,
    message: test.failureMessages.join('\n'),
  }));
}

/** A failed hook skips the tests of its suite, and `failuresOf` already reports that file. */
function skipsOf(file, step) {
  if (file.status === 'failed') return [];
  const path = relative('.', file.name);
  return file.assertionResults
    .filter((test) => test.status !== 'passed')
    .map(({ fullName }) => {
      const expected = EXPECTED_SKIPS.find(
        (row) => row.file === path && fullName.includes(row.name ?? '') && row.steps.includes(step),
      );
      return { name: `${path}: ${fullName} (${step})`, reason: expected?.reason };
    });
}

function readStep(name) {
  const [status, seconds] = readFileSync(join(directory, `${name}.step`), 'utf8').split(' ');
  const report = readReport(join(directory, `${name}.json`));
  const failures = report.testResults.flatMap(failuresOf);
  if (status !== '0' && failures.length === 0) {
    failures.push({ name: `step ${name}`, message: `exit status: ${status}` });
  }
  const skips = report.testResults.flatMap((file) => skipsOf(file, name));
  for (const skip of skips) {
    if (skip.reason === undefined) failures.push({ name: skip.name, message: UNEXPECTED_SKIP });
  }
  const files = report.testResults.map((file) => ({
    name: `${relative('.', file.name)} (${name})`,
    seconds: (file.endTime - file.startTime) / 1_000,
  }));
  return { name, seconds: Number(seconds), passed: report.numPassedTests, failures, skips, files };
}

function printSlowest(title, items) {
  const slowest = items.toSorted((a, b) => b.seconds - a.seconds).slice(0, SLOWEST_FILES);
  console.log(`\n${title}`);
  for (const { name, seconds } of slowest)
    console.log(`${seconds.toFixed(1).padStart(8)} s  ${name}`);
}

const steps = readdirSync(directory)
  .filter((name) => name.endsWith('.step'))
  .map((name) => readStep(basename(name, '.step')));
const passed = steps.reduce((sum, step) => sum + step.passed, 0);
const failures = steps.flatMap((step) => step.failures);

printSlowest('Steps', steps);
printSlowest(
  'Slowest test files',
  steps.flatMap((step) => step.files),
);
console.log('\nSkipped as expected');
for (const { name, reason } of steps.flatMap((step) => step.skips)) {
  if (reason !== undefined) console.log(`  ${name}: ${reason}`);
}
for (const { name, message } of failures) {
  console.log(`\nFAILED ${name}`);
  for (const line of message.split('\n').slice(0, MESSAGE_LINES)) console.log(`  ${line}`);
}
console.log(`\n${passed} passed, ${failures.length} failed`);
process.exitCode = passed > 0 && failures.length === 0 ? 0 : 1;
