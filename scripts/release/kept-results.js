/**
 * Keeps the latest result of each test file between runs. Each part has a file of its own, so that
 * parts can run side by side. The whole check takes many hours, so the record of a part can be
 * committed, and then counts in every clone that has not run the part itself.
 */

import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { inRoot } from '../build/files.js';
import { listTests, PARTS } from './parts.js';
import { groupBy, reasonToRun } from './validity.js';
import { isUnchangedSinceRelease } from './working-tree.js';

const FOLDER = 'reports/release-check';
const COMMITTED_FOLDER = 'scripts/release/results';
const pathOf = (root, part, folder = FOLDER) => join(root, folder, `${part}.json`);

const byFile = (results) => Object.fromEntries(results.map((result) => [result.file, result]));

/** A record has only the totals of a run, so its files share the duration, and the first gets the count. */
function resultsOfRun({ files, flaky, seconds, passed, ...facts }) {
  return files.map((file, at) => ({
    ...facts,
    file,
    seconds: seconds / files.length,
    passed: at === 0 ? passed : 0,
    failures: [],
    skips: [],
    isRepeat: flaky.includes(file),
  }));
}

/**
 * Writes the record of a part's passed results, with one run for each source that they come from.
 * It names the files, so that a file that has not passed, or is added later, still has to run. Returns its path.
 */
export function recordResults(part, results, root = inRoot()) {
  const factsOf = ({ commit, trees, version, node, isShort }) => ({
    commit,
    trees,
    version,
    node,
    isShort,
  });
  const good = results.filter(({ failures }) => failures.length === 0);
  const runs = groupBy(good, (result) => JSON.stringify(factsOf(result))).map((run) => ({
    ...factsOf(run[0]),
    seconds: Math.round(run.reduce((sum, { seconds }) => sum + seconds, 0)),
    passed: run.reduce((sum, { passed }) => sum + passed, 0),
    flaky: run.filter(({ isRepeat }) => isRepeat).map(({ file }) => file),
    files: run.map(({ file }) => file),
  }));
  const path = pathOf(root, part, COMMITTED_FOLDER);
  store(path, runs, 0);
  return path;
}

/** Whether the part may run in its shortened form on `source`. */
export function mayBeShort(part, source) {
  const { subject } = PARTS[part];
  return subject !== undefined && isUnchangedSinceRelease(inRoot(), source, subject);
}

/** Returns the part's results by the path of their test file. */
export function keptResults(part, root = inRoot()) {
  const folder = [FOLDER, COMMITTED_FOLDER].find((each) => existsSync(pathOf(root, part, each)));
  if (folder === undefined) return {};
  try {
    const stored = JSON.parse(readFileSync(pathOf(root, part, folder), 'utf8'));
    return Array.isArray(stored) ? byFile(stored.flatMap(resultsOfRun)) : stored;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    process.stderr.write(`${folder}/${part}.json is damaged, so this part has no results.\n`);
    return {};
  }
}

/** The tests of all parts, each with its kept `result`, and the `reason` if that does not count for `source`. */
export async function currentTests(source) {
  const kept = new Map(Object.keys(PARTS).map((part) => [part, keptResults(part)]));
  return (await listTests())
    .map((test) => ({
      ...test,
      result: kept.get(test.part)[test.file],
      mayBeShort: mayBeShort(test.part, source),
    }))
    .map((test) => ({ ...test, reason: reasonToRun(test, source) }));
}

export function keepResults(part, results, root = inRoot()) {
  store(pathOf(root, part), { ...keptResults(part, root), ...byFile(results) });
}

/** The empty file also hides the committed results. */
export function forgetResults(part, root = inRoot()) {
  store(pathOf(root, part), {});
}

function store(path, results, indent = 2) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(`${path}.new`, `${JSON.stringify(results, undefined, indent)}\n`);
  renameSync(`${path}.new`, path);
}
