import { existsSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

import { inRoot } from '../../scripts/build/files.js';
import { batchesOf, resultsOf } from '../../scripts/release/batches.js';
import { concerns, reasonToRun, RULES } from '../../scripts/release/concerns.js';
import { filesUsedBy, helpersOf } from '../../scripts/release/used-files.js';

const SITE_DRILL = 'test/support/site-drill.ts';
const HELPERS = new Set([SITE_DRILL]);
const TESTS = {
  seeds: { part: 'seeds', file: 'test/tools/simulator/seeds.test.ts', uses: [] },
  drill: { part: 'backups', file: 'test/long/lost-site-drill.test.ts', uses: [SITE_DRILL] },
  s3: { part: 'backups', file: 'test/long/s3-disaster.test.ts', uses: ['docs/operate/'] },
  memory: { part: 'capacity', file: 'test/long/memory.test.ts', uses: [] },
  screens: { part: 'node-26', file: 'test/cli/screens.test.ts', uses: [] },
  update: { part: 'node-26', file: 'test/tools/kubernetes/update-pods.test.ts', uses: [] },
};
const ALL = Object.keys(TESTS);

describe('a change', () => {
  it.each([
    ['src/cli/views/lost-hosts.ts', ['drill', 'screens']],
    ['src/cli/base/flags.ts', ['drill', 's3', 'memory', 'screens']],
    ['src/core/tools/archive/read/replay.ts', ['seeds', 'drill', 's3']],
    ['src/core/tools/kubernetes/update-pods.ts', ['update']],
    ['src/core/tools/rescue/plan.ts', ['drill', 's3', 'memory', 'screens']],
    ['docs/operate/undo.md', ['s3']],
    ['docs/redis/moving.md', []],
    ['test/fixtures/protocol-9.txt', ['drill', 's3', 'memory', 'screens', 'update']],
    ['test/long/memory.test.ts', ['memory']],
    [SITE_DRILL, ['drill']],
  ])('of %s concerns only %j', (path, names) => {
    expect(ALL.filter((name) => concerns(path, TESTS[name], HELPERS))).toEqual(names);
  });

  it.each([
    'src/core/logic/omnipaxos/roles/leader.ts',
    'src/core/tools/new-module/index.ts',
    'src/cli-of-another-name/main.ts',
    'test/support/loaded-by-no-test.ts',
    'package-lock.json',
    'vitest.config.ts',
    '.ci/expected-skips.js',
  ])('of %s, which no rule names, concerns every test', (path) => {
    expect(ALL.filter((name) => concerns(path, TESTS[name], HELPERS))).toEqual(ALL);
  });

  it('is selected by rules that name only paths that exist', () => {
    const prefixes = RULES.flatMap(([each]) => each);
    expect(prefixes.filter((prefix) => !existsSync(inRoot(prefix)))).toEqual([]);
  });
});

describe('the files that a test uses', () => {
  it('include what its helpers import, and the programs and pages that they name', () => {
    expect(filesUsedBy('test/long/five-hosts.test.ts')).toEqual(
      expect.arrayContaining(['test/support/host-load.js', 'bench/hosts/namespaces.ts']),
    );
    expect(filesUsedBy(TESTS.s3.file)).toContain('docs/operate/emergency.md');
  });

  it('count as helpers unless the configuration loads them for every test', () => {
    const helpers = helpersOf([TESTS.drill.file]);
    expect([helpers.has(SITE_DRILL), helpers.has('test/support/sweep.ts')]).toEqual([true, false]);
  });
});

describe('a kept result', () => {
  const passed = { failures: [], node: 'v24.16.0' };
  const reasonOf = (result, changed) =>
    reasonToRun({ ...TESTS.memory, result }, { changed, node: 'v24.16.0', helpers: HELPERS });

  it('stays valid if it passed, and no later change concerns it', () => {
    expect(reasonOf(passed, [])).toBeUndefined();
    expect(reasonOf(passed, ['README.md'])).toBeUndefined();
  });

  it.each([
    ['it has no result', undefined, undefined],
    ['it failed', { ...passed, failures: [{}] }, ['README.md']],
    ['bin/run.js has changed', passed, ['README.md', 'bin/run.js']],
    ['it ran under Node v20.19.0', { ...passed, node: 'v20.19.0' }, []],
    ['it ran with files that Git no longer has', passed, undefined],
  ])('is not valid if %s', (reason, result, changed) => {
    expect(reasonOf(result, changed)).toBe(reason);
  });
});

describe('a run of Vitest', () => {
  const good = (file) => ({ file, seconds: 1, passed: 2, failures: [], skips: [] });
  const bad = (file) => ({ ...good(file), failures: [{ name: file, message: 'wrong' }] });
  const ended = { reason: 'passed', errors: [] };
  const passedIn = (run) =>
    resultsOf(['a', 'b'], { status: 0, end: ended, results: [good('a'), good('b')], ...run })
      .filter(({ failures }) => failures.length === 0)
      .map(({ file }) => file);

  it.each([
    ['fails', { status: 1, results: [good('a'), bad('b')] }],
    ['is missing from the report', { results: [good('a')] }],
    ['has no test', { results: [good('a'), { ...good('b'), passed: 0 }] }],
  ])('passes one file, but not another that %s', (_, run) => {
    expect(passedIn(run)).toEqual(['a']);
  });

  it.each([
    ['is killed', { status: 'SIGKILL', end: undefined }],
    ['is interrupted', { end: { ...ended, reason: 'interrupted' } }],
    ['fails without a failed test', { status: 1 }],
    [
      'has an error outside the tests, beside a failed test',
      { status: 1, end: { reason: 'failed', errors: ['late'] }, results: [good('a'), bad('b')] },
    ],
  ])('passes no file if it %s', (_, run) => {
    expect(passedIn(run)).toEqual([]);
  });

  it('has one slow file, or all the quick ones', () => {
    const [long, pure, e2e] = ['long', 'pure', 'e2e'].map((project) => ({ project }));
    expect(batchesOf([long, pure, e2e])).toEqual([[pure, e2e], [long]]);
    expect(batchesOf([long])).toEqual([[long]]);
  });
});
