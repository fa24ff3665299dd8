import { describe, expect, it } from 'vitest';

import { batchesOf, resultsOf } from '../../scripts/release/batches.js';
import { openParts, reasonToRun, recordOf } from '../../scripts/release/validity.js';

const history = new Map(Object.entries({ last: 'last-tree', earlier: 'earlier-tree' }));
const SOURCE = { version: '2.0.0', commit: 'last', tree: 'last-tree', history };

function resultAt(commit, changes) {
  const facts = { version: '2.0.0', node: 'v24.16.0', seconds: 10, failures: [] };
  return { ...facts, commit, trees: [`${commit}-tree`], ...changes };
}

function testOf(part, result, file = 'a') {
  return { part, file, result, reason: reasonToRun({ part, result }, SOURCE) };
}

describe('a release', () => {
  it.each(['ci', 'core', 'explore', 'simulator'])('needs %s on its final source', (part) => {
    expect(openParts([testOf(part, resultAt('last'))])).toEqual([]);
    expect(testOf(part, resultAt('earlier')).reason).toMatch(/source has changed/);
  });

  it.each([
    ['it has no result', undefined],
    ['it failed', resultAt('last', { failures: [{}] })],
    ['it failed at earlier', resultAt('earlier', { failures: [{}] })],
    ['it passed for another version', resultAt('earlier', { version: '1.0.0' })],
    ['it passed at other, which this branch lacks', resultAt('other')],
    ['it ran shortened, and its subject has changed since', resultAt('earlier', { isShort: true })],
    ['it passed with uncommitted changes', resultAt('last', { trees: ['last-tree', 'edited'] })],
  ])('is refused for one test of a long part if %s', (reason, result) => {
    const tests = [testOf('lab', resultAt('earlier')), testOf('lab', result, 'b')];
    expect(openParts(tests).map((line) => line.trim().split(/ {2,}/))).toEqual([
      ['lab', `b: ${reason}`],
    ]);
  });

  it('records the commit that each part has tested, its duration, and its flaky tests', () => {
    const tests = [
      testOf('core', resultAt('earlier', { trees: ['last-tree'] })),
      testOf('hosts', resultAt('earlier')),
      testOf('hosts', resultAt('last', { isRepeat: true }), 'b'),
      testOf('hosts', resultAt('earlier'), 'c'),
    ];
    expect(openParts(tests)).toEqual([]);
    expect(recordOf(tests, SOURCE).parts).toMatchObject([
      { part: 'core', commit: 'last', seconds: 10, passed: ['a'] },
      { part: 'hosts', commit: 'earlier', seconds: 20, passed: ['a', 'c'], flaky: [] },
      { part: 'hosts', commit: 'last', seconds: 10, passed: ['b'], flaky: ['b'] },
    ]);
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
    const [long, pure, e2e] = ['long', 'pure', 'e2e'].map((project) => ({
      project,
      file: `test/${project}/a.test.ts`,
    }));
    expect(batchesOf([long, pure, e2e])).toEqual([[pure, e2e], [long]]);
    expect(batchesOf([long])).toEqual([[long]]);
    expect(batchesOf([{ file: 'a command' }, { file: 'another' }])).toHaveLength(2);
  });
});
