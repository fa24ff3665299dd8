/**
 * Keeps the latest result of each test file between runs. Each part has a file of its own, so that
 * parts can run side by side.
 */

import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';

import { inRoot } from '../build/files.js';
import { listTests, PARTS } from './parts.js';
import { reasonToRun } from './validity.js';

const FOLDER = 'reports/release-check';
const pathOf = (part) => inRoot(FOLDER, `${part}.json`);

/** Returns the part's results by the path of their test file. */
function keptResults(part) {
  if (!existsSync(pathOf(part))) return {};
  try {
    return JSON.parse(readFileSync(pathOf(part), 'utf8'));
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    process.stderr.write(`${FOLDER}/${part}.json is damaged, so this part has no results.\n`);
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

export function keepResults(part, results) {
  const added = Object.fromEntries(results.map((result) => [result.file, result]));
  const text = JSON.stringify({ ...keptResults(part), ...added }, undefined, 2);
  mkdirSync(inRoot(FOLDER), { recursive: true });
  writeFileSync(`${pathOf(part)}.new`, `${text}\n`);
  renameSync(`${pathOf(part)}.new`, pathOf(part));
}

export function forgetResults(part) {
  rmSync(pathOf(part), { force: true });
}
