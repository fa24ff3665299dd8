/**
 * Runs the tests that CI lacks, with fixed seeds, and keeps the result of each file.
 *
 * npm run test:release                          every part, from the start
 * npm run test:release -- simulator backups     only these parts
 * npm run test:release -- --again               only the files without a valid result
 * npm run test:release -- --again --list        names those files, and runs nothing
 */

import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';

import { printSummary, readResults } from '../../.ci/results.js';
import { inRoot } from '../build/files.js';
import { batchesOf, resultsOf } from './batches.js';
import { FAILED, reasonToRun } from './concerns.js';
import { forgetResults, keepResults, keptResults } from './kept-results.js';
import { listTestFiles, PARTS, VITEST } from './parts.js';
import { providePrograms } from './programs.js';
import { filesUsedBy, helpersOf } from './used-files.js';
import { changedPaths, headCommit, recordTree } from './working-tree.js';

const USAGE = 64;
const UNAVAILABLE = 69;
const FLAGS = ['--again', '--list'];
/** The projects whose tests may load the libraries in test/redis-clients/. */
const USE_LIBRARIES = ['e2e', 'long', 'redis-clients', 'portable'];
const REPORTERS = ['default', 'json', inRoot('scripts/release/end-reporter.js')];
const run = execa({ stdio: 'inherit', reject: false });

function exit(status, lines) {
  process.stderr.write(`${lines.join('\n')}\n`);
  process.exit(status);
}

function readArguments(words) {
  const known = Object.keys(PARTS);
  const unknown = words.find((word) => !known.includes(word) && !FLAGS.includes(word));
  if (unknown !== undefined) {
    exit(USAGE, [
      `${unknown} is neither a part nor a flag.`,
      `Parts: ${known.join(', ')}`,
      `Flags: ${FLAGS.join(', ')}`,
    ]);
  }
  const named = [...new Set(words.filter((word) => known.includes(word)))];
  const parts = named.length > 0 ? named : known;
  return { parts, isAgain: words.includes('--again'), isList: words.includes('--list') };
}

/** The tests of all parts, each with its kept `result`, and the `reason` if that is not valid now. */
async function currentTests() {
  const files = await listTestFiles();
  const helpers = helpersOf(files.map(({ file }) => file));
  const tree = recordTree('.');
  const changes = new Map();
  const changedSince = (trees) => {
    if (!changes.has(String(trees))) changes.set(String(trees), changedPaths('.', trees, tree));
    return changes.get(String(trees));
  };
  return Object.keys(PARTS).flatMap((part) => {
    const kept = keptResults(part);
    return files
      .filter(({ parts }) => parts.includes(part))
      .map(({ file, project }) => {
        const test = { part, file, project, uses: filesUsedBy(file), result: kept[file] };
        const changed = test.result && changedSince(test.result.trees);
        return { ...test, reason: reasonToRun(test, { changed, node: process.version, helpers }) };
      });
  });
}

async function runVitest(part, batch, path) {
  const directory = mkdtempSync(join(tmpdir(), 'omnikv-release-'));
  const [report, endReport] = [join(directory, 'report.json'), join(directory, 'end.json')];
  const env = {
    PATH: path,
    OMNIKV_SWEEPS: PARTS[part].sweeps,
    OMNIKV_PROPERTY_SEED: '1',
    OMNIKV_END_REPORT: endReport,
  };
  const words = [
    ...REPORTERS.map((reporter) => `--reporter=${reporter}`),
    `--outputFile.json=${report}`,
    // A forgotten `it.only` would skip the other tests of its file.
    '--allowOnly=false',
    ...new Set(batch.map(({ project }) => `--project=${project}`)),
    ...batch.map(({ file }) => file),
  ];
  const { exitCode, signal } = await run('node', [VITEST, 'run', ...words], { env });
  const end = existsSync(endReport) ? JSON.parse(readFileSync(endReport, 'utf8')) : undefined;
  const results = readResults(report, part);
  rmSync(directory, { recursive: true });
  return { status: exitCode ?? signal, end, results };
}

async function runBatch(part, batch, path) {
  const [commit, before] = [headCommit('.'), recordTree('.')];
  const files = batch.map(({ file }) => file);
  const results = resultsOf(files, await runVitest(part, batch, path));
  // A file that was edited meanwhile may have been tested in either state.
  const trees = [...new Set([before, recordTree('.')])];
  const facts = { commit, trees, node: process.version };
  keepResults(
    part,
    results.map((result, at) => ({ ...result, ...facts, isRepeat: batch[at].reason === FAILED })),
  );
}

async function runTests(tests, isAgain) {
  const provided = new Map();
  for (const part of new Set(tests.map((test) => test.part))) {
    provided.set(part, await providePrograms(PARTS[part].programs));
  }
  const missing = new Set([...provided.values()].flatMap((each) => each.missing));
  if (missing.size > 0) exit(UNAVAILABLE, [...missing]);
  if (tests.some(({ project }) => USE_LIBRARIES.includes(project))) {
    await run('node', ['scripts/redis-clients.js', '--python'], { reject: true });
  }
  if (!isAgain) for (const part of provided.keys()) forgetResults(part);
  for (const [part, { path }] of provided) {
    const ofPart = tests.filter((test) => test.part === part);
    for (const batch of batchesOf(ofPart)) await runBatch(part, batch, path);
  }
}

const secondsOf = (tests) => tests.reduce((sum, { result }) => sum + (result?.seconds ?? 0), 0);

function printPlan(selected, validCount) {
  const known = selected.filter(({ result }) => result !== undefined);
  const minutes = (secondsOf(known) / 60).toFixed(1);
  const duration = known.length === 0 ? '' : ` ${known.length} of them last took ${minutes} min.`;
  console.log(`Files to run: ${selected.length}. Still valid: ${validCount}.${duration}`);
}

/** The summary treats a result that is missing or outdated as a failure of its part. */
function stepOf(name, tests) {
  const current = tests.filter(({ reason }) => reason === undefined || reason === FAILED);
  const failures = tests
    .filter((test) => !current.includes(test))
    .map(({ file, reason }) => ({ name: `${file} (${name})`, message: `It must run: ${reason}.` }));
  const results = current.map(({ result }) => result);
  return { name, seconds: secondsOf(current), results, failures };
}

/** Returns whether `parts` have passed. The last line says whether the whole check has. */
function report(parts, tests) {
  const ofPart = (name) => tests.filter(({ part }) => part === name);
  const hasPassed = printSummary(parts.map((name) => stepOf(name, ofPart(name))));
  for (const { file, part, result, reason } of tests) {
    if (reason !== undefined || !result.isRepeat) continue;
    console.log(`${file} (${part}) failed, and then passed unchanged. Find the cause.`);
  }
  const open = tests.filter(({ reason }) => reason !== undefined);
  const openParts = [...new Set(open.map(({ part }) => part))].join(', ');
  console.log(
    open.length === 0
      ? `The release check has passed: all ${tests.length} results are valid.`
      : `The release check has not passed: ${open.length} of ${tests.length} results are missing, outdated or failed, in ${openParts}. Continue with: npm run test:release -- --again`,
  );
  return hasPassed;
}

process.chdir(inRoot());
const { parts, isAgain, isList } = readArguments(process.argv.slice(2));
const all = await currentTests();
const tests = parts.flatMap((name) => all.filter(({ part }) => part === name));
const selected = isAgain ? tests.filter(({ reason }) => reason !== undefined) : tests;
for (const { part, file, reason } of isList ? selected : []) {
  console.log(`${part.padEnd(13)} ${file}${isAgain ? `: ${reason}` : ''}`);
}
printPlan(selected, tests.length - selected.length);
if (!isList) {
  if (selected.length > 0) await runTests(selected, isAgain);
  process.exitCode = report(parts, await currentTests()) ? 0 : 1;
}
