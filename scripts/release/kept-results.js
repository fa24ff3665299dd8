/**
 * Keeps the latest result of each test file between runs. Each part has a file of its own, so that
 * parts can run side by side. The whole check takes many hours, so a part's file can be committed, and
 * then counts in every clone that has not run the part itself.
 */

import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { inRoot } from '../build/files.js';
import { listTests, PARTS } from './parts.js';
import { reasonToRun } from './validity.js';

const FOLDER = 'reports/release-check';
const COMMITTED_FOLDER = 'scripts/release/results';
const pathOf = (root, part, folder = FOLDER) => join(root, folder, `${part}.json`);

/** Returns the part's results by the path of their test file. */
export function keptResults(part, root = inRoot()) {
  const folder = [FOLDER, COMMITTED_FOLDER].find((each) => existsSync(pathOf(root, part, each)));
  if (folder === undefined) return {};
  try {
    return JSON.parse(readFileSync(pathOf(root, part, folder), 'utf8'));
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
    .map((test) => ({ ...test, result: kept.get(test.part)[test.file] }))
    .map((test) => ({ ...test, reason: reasonToRun(test, source) }));
}

export function keepResults(part, results, root = inRoot()) {
  const added = Object.fromEntries(results.map((result) => [result.file, result]));
  store(root, part, { ...keptResults(part, root), ...added });
}

/** The empty file also hides the committed results. */
export function forgetResults(part, root = inRoot()) {
  store(root, part, {});
}

function store(root, part, results) {
  const path = pathOf(root, part);
  mkdirSync(join(root, FOLDER), { recursive: true });
  writeFileSync(`${path}.new`, `${JSON.stringify(results, undefined, 2)}\n`);
  renameSync(`${path}.new`, path);
}
