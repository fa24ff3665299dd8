/**
 * Runs what a release must pass, and keeps the result of each test file or command for pack.js.
 *
 * npm run test:release                          every part, from the start
 * npm run test:release -- simulator backups     only these parts
 * npm run test:release -- gate                  the parts that must pass on the final source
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
import { currentTests, forgetResults, keepResults } from './kept-results.js';
import { PARTS, VITEST } from './parts.js';
import { providePrograms } from './programs.js';
import { FAILED, GATE, openParts } from './validity.js';
import { readSource, recordTree } from './working-tree.js';

const USAGE = 64;
const UNAVAILABLE = 69;
const INTERRUPTED = 130;
const FLAGS = ['--again', '--list'];
/** The projects whose tests may load the libraries in test/redis-clients/. */
const USE_LIBRARIES = ['e2e', 'long', 'redis-clients', 'portable'];
const REPORTERS = ['default', 'json', inRoot('scripts/release/end-reporter.js')];
const run = execa({ stdio: 'inherit', reject: false });
let isInterrupted = false;

function exit(status, lines) {
  process.stderr.write(`${lines.join('\n')}\n`);
  process.exit(status);
}

function readArguments(given) {
  const words = given.flatMap((word) => (word === 'gate' ? GATE : word));
  const known = Object.keys(PARTS);
  const unknown = words.find((word) => !known.includes(word) && !FLAGS.includes(word));
  if (unknown !== undefined) {
    exit(USAGE, [
      `${unknown} is neither a part nor a flag.`,
      `Parts: ${known.join(', ')}, or gate for ${GATE.join(', ')}`,
      `Flags: ${FLAGS.join(', ')}`,
    ]);
  }
  const named = [...new Set(words.filter((word) => known.includes(word)))];
  const parts = named.length > 0 ? named : known;
  return { parts, isAgain: words.includes('--again'), isList: words.includes('--list') };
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
  const files = batch.map(({ file }) => file);
  return resultsOf(files, { status: exitCode ?? signal, end, results });
}

async function runCommand(line) {
  const [program, ...words] = line.split(' ');
  const { failed, shortMessage, durationMs } = await run(program, words);
  const failures = failed ? [{ name: line, message: shortMessage }] : [];
  return { file: line, seconds: durationMs / 1_000, passed: failed ? 0 : 1, failures, skips: [] };
}

async function runPart(part, tests, path) {
  const { commands, reset } = PARTS[part];
  const { stdout: node } = await execa({ env: { PATH: path } })`node --version`;
  const first = readSource('.');
  if (reset !== undefined) await runCommand(reset);
  for (const batch of batchesOf(tests)) {
    if (isInterrupted) break;
    // The commands between two resets share what the first one has built.
    const { commit, tree, version } = reset === undefined ? readSource('.') : first;
    const results = commands
      ? [await runCommand(batch[0].file)]
      : await runVitest(part, batch, path);
    // An interrupted test has neither passed nor failed.
    if (isInterrupted) break;
    // A file that was edited meanwhile may have been tested in either state.
    const facts = { commit, trees: [...new Set([tree, recordTree('.')])], version, node };
    keepResults(
      part,
      results.map((result, at) => ({ ...result, ...facts, isRepeat: batch[at].reason === FAILED })),
    );
  }
  if (reset !== undefined) await runCommand(reset);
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
  // Ctrl-C ends the running test, and its part must still be reset after that.
  // The listener must stay registered: execa re-raises a signal that has no other listener.
  process.on('SIGINT', () => (isInterrupted = true));
  for (const [part, { path }] of provided) {
    const ofPart = tests.filter((test) => test.part === part);
    await runPart(part, ofPart, path);
    if (isInterrupted)
      exit(INTERRUPTED, ['The check was interrupted. Add --again to continue it.']);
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
  const open = openParts(tests);
  if (open.length > 0) console.log(['\nA release still needs', ...open].join('\n'));
  console.log(
    open.length === 0
      ? `The release check has passed: all ${tests.length} results are valid.`
      : 'The release check has not passed. Continue with: npm run test:release -- --again',
  );
  return hasPassed;
}

process.chdir(inRoot());
const { parts, isAgain, isList } = readArguments(process.argv.slice(2));
const all = await currentTests(readSource('.'));
const tests = parts.flatMap((name) => all.filter(({ part }) => part === name));
const selected = isAgain ? tests.filter(({ reason }) => reason !== undefined) : tests;
for (const { part, file, reason } of isList ? selected : []) {
  console.log(`${part.padEnd(13)} ${file}${isAgain ? `: ${reason}` : ''}`);
}
printPlan(selected, tests.length - selected.length);
if (!isList) {
  if (selected.length > 0) await runTests(selected, isAgain);
  process.exitCode = report(parts, await currentTests(readSource('.'))) ? 0 : 1;
}
