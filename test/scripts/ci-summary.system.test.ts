import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';

import { ROOT } from '../style/sources.ts';
import { testDirectory } from '../support/temporary-directory.ts';

const SERVER_TESTS = 'test/core/node/server.e2e.test.ts';
const LISTED = 'gives its threads a higher priority';

/** Summarises a run of one step, in which one test of the file passed and one has the given status. */
function summarise(step: string, file: string, fullName: string, status = 'skipped') {
  const directory = testDirectory();
  const assertionResults = [
    { fullName: 'another test', status: 'passed' },
    { fullName, status },
  ];
  const testResults = [
    { name: join(ROOT, file), status: 'passed', startTime: 0, endTime: 1, assertionResults },
  ];
  const report = JSON.stringify({ numPassedTests: 1, testResults });
  writeFileSync(join(directory, `${step}.step`), '0 1');
  writeFileSync(join(directory, `${step}.json`), report);
  return spawnSync(process.execPath, ['.ci/summary.js', directory], {
    cwd: ROOT,
    encoding: 'utf8',
  });
}

describe("CI's summary", () => {
  it('passes with an expected skip, and prints its reason', () => {
    const { status, stdout } = summarise('portable', SERVER_TESTS, LISTED);
    expect(stdout).toContain(`${LISTED} (portable): only the Linux adapter`);
    expect(stdout).toMatch(/\n1 passed, 0 failed\n$/);
    expect(status).toBe(0);
  });

  it.each([
    ['of another test', 'portable', SERVER_TESTS, 'serves reads', 'skipped'],
    ['in another step', 'test', SERVER_TESTS, LISTED, 'skipped'],
    ['in another file', 'portable', 'test/core/base/errors.test.ts', LISTED, 'todo'],
  ])('fails on a skip %s, and names the test', (_, step, file, name, testStatus) => {
    const { status, stdout } = summarise(step, file, name, testStatus);
    expect(stdout).toContain(`FAILED ${file}: ${name}`);
    expect(stdout).toMatch(/\n1 passed, 1 failed\n$/);
    expect(status).toBe(1);
  });

  it('expects skips only of tests that exist', async () => {
    const { EXPECTED_SKIPS } = (await import(join(ROOT, '.ci/expected-skips.js'))) as {
      EXPECTED_SKIPS: readonly { file: string; name?: string }[];
    };
    const stale = EXPECTED_SKIPS.filter(
      ({ file, name = '' }) => !readFileSync(join(ROOT, file), 'utf8').includes(name),
    );
    expect(stale).toEqual([]);
  });
});
