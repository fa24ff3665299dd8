/** Reads Vitest's reports and prints their summary, for CI and for the release check. */

import { existsSync, readFileSync } from 'node:fs';
import { relative } from 'node:path';

import { EXPECTED_SKIPS } from './expected-skips.js';

const SLOWEST_FILES = 20;
const MESSAGE_LINES = 12;
const UNEXPECTED_SKIP =
  'The test was skipped. Install what it needs, or give the reason in .ci/expected-skips.js.';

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

/**
 * Returns the result of each file in the report at `path`. A skipped test counts as failed unless
 * expected-skips.js lists it for this step.
 */
export function readResults(path, step) {
  const files = existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')).testResults : [];
  return files.map((file) => {
    const skips = skipsOf(file, step);
    const unexpected = skips
      .filter(({ reason }) => reason === undefined)
      .map(({ name }) => ({ name, message: UNEXPECTED_SKIP }));
    return {
      file: relative('.', file.name),
      seconds: (file.endTime - file.startTime) / 1_000,
      passed: file.assertionResults.filter((test) => test.status === 'passed').length,
      failures: [...failuresOf(file), ...unexpected],
      skips: skips.filter(({ reason }) => reason !== undefined),
    };
  });
}

function printSlowest(title, items) {
  const slowest = items.toSorted((a, b) => b.seconds - a.seconds).slice(0, SLOWEST_FILES);
  console.log(`\n${title}`);
  for (const { name, seconds } of slowest)
    console.log(`${seconds.toFixed(1).padStart(8)} s  ${name}`);
}

/**
 * Prints the duration of each step, the slowest files, the skipped tests, the failures, and finally
 * `N passed, N failed`. A step has a `name`, its `seconds`, the `results` of its files, and other
 * `failures`. Returns true if tests ran and nothing failed.
 */
export function printSummary(steps) {
  const results = steps.flatMap((step) =>
    step.results.map((result) => ({ ...result, name: `${result.file} (${step.name})` })),
  );
  const passed = results.reduce((sum, result) => sum + result.passed, 0);
  const failures = [...results, ...steps].flatMap((each) => each.failures);
  printSlowest('Steps', steps);
  printSlowest('Slowest test files', results);
  console.log('\nSkipped as expected');
  for (const { name, reason } of results.flatMap((result) => result.skips)) {
    console.log(`  ${name}: ${reason}`);
  }
  for (const { name, message } of failures) {
    console.log(`\nFAILED ${name}`);
    for (const line of message.split('\n').slice(0, MESSAGE_LINES)) console.log(`  ${line}`);
  }
  console.log(`\n${passed} passed, ${failures.length} failed`);
  return passed > 0 && failures.length === 0;
}
