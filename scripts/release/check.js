/**
 * Runs what a release must pass, and keeps the result of each test file or command for pack.js.
 *
 * npm run test:release                          every part, from the start
 * npm run test:release -- simulator backups     only these parts
 * npm run test:release -- gate                  the parts that must pass on the final source
 * npm run test:release -- --again               only the files without a valid result
 * npm run test:release -- --again --list        names those files, and runs nothing
 * npm run test:release -- --record              writes the records of what has passed, and runs nothing
 */

import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';

import { printSummary, readResults } from '../../.ci/results.js';
import { inRoot } from '../build/files.js';
import { batchesOf, resultsOf } from './batches.js';
import {
  currentTests,
  forgetResults,
  keepResults,
  mayBeShort,
  recordResults,
} from './kept-results.js';
import { PARTS, programsOf, VITEST } from './parts.js';
import { providePrograms } from './programs.ts';
import { FAILED, GATE, groupBy, openParts } from './validity.js';
import { readSource, recordedReleases, recordTree, sourceCommitsAfter } from './working-tree.js';

const USAGE = 64;
const UNAVAILABLE = 69;
const INTERRUPTED = 130;
const FLAGS = ['--again', '--list', '--record'];
/** The projects whose tests may load the libraries in test/redis-clients/. */
const USE_LIBRARIES = ['e2e', 'long'];
const REPORTERS = ['default', 'json', inRoot('scripts/release/end-reporter.js')];
const CONTAINED = inRoot('scripts/release/contained.js');
let isInterrupted = false;
let running;

/** contained.js interrupts the command when its input closes, and explains `reset`. */
function run(command, { env, reset = '', reject = false }) {
  const options = { env, reject, detached: true, stdio: ['pipe', 'inherit', 'inherit'] };
  running = execa(process.execPath, [CONTAINED, reset, ...command], options);
  return running;
}

function interrupt() {
  isInterrupted = true;
  running?.stdin.end();
}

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
  return {
    parts,
    isAgain: words.includes('--again'),
    isList: words.includes('--list'),
    isRecord: words.includes('--record'),
  };
}

async function runVitest(part, batch, path, isShort) {
  const directory = mkdtempSync(join(tmpdir(), 'omnikv-release-'));
  const [report, endReport] = [join(directory, 'report.json'), join(directory, 'end.json')];
  const env = {
    PATH: path,
    OMNIKV_SWEEPS: PARTS[part].sweeps,
    OMNIKV_PLATFORM: PARTS[part].platform,
    OMNIKV_SHORT_TURN: isShort ? String(recordedReleases('.').length) : '',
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
  const { exitCode, signal } = await run(['node', VITEST, 'run', ...words], { env });
  const end = existsSync(endReport) ? JSON.parse(readFileSync(endReport, 'utf8')) : undefined;
  const results = readResults(report, part);
  rmSync(directory, { recursive: true });
  const files = batch.map(({ file }) => file);
  return resultsOf(files, { status: exitCode ?? signal, end, results });
}

async function runCommand(line, path, reset) {
  const { failed, exitCode, signal, durationMs } = await run(line.split(' '), {
    env: { PATH: path },
    reset,
  });
  const failures = failed
    ? [{ name: line, message: `The command failed (${exitCode ?? signal}).` }]
    : [];
  return { file: line, seconds: durationMs / 1_000, passed: failed ? 0 : 1, failures, skips: [] };
}

async function runPart(part, tests, path) {
  const { commands, reset } = PARTS[part];
  const { stdout: node } = await execa({ env: { PATH: path } })`node --version`;
  const first = readSource('.');
  if (reset !== undefined) await runCommand(reset, path, reset);
  for (const batch of batchesOf(tests)) {
    if (isInterrupted) break;
    // The commands between two resets share what the first one has built.
    const source = reset === undefined ? readSource('.') : first;
    const { commit, tree, version } = source;
    const isShort = mayBeShort(part, source);
    if (isShort) console.log(`${part} is shortened: its subject is as in the previous release.`);
    const results = commands
      ? [await runCommand(batch[0].file, path, reset)]
      : await runVitest(part, batch, path, isShort);
    // An interrupted test has neither passed nor failed.
    if (isInterrupted) break;
    // A file that was edited meanwhile may have been tested in either state.
    const facts = { commit, trees: [...new Set([tree, recordTree('.')])], version, node, isShort };
    keepResults(
      part,
      results.map((result, at) => ({ ...result, ...facts, isRepeat: batch[at].reason === FAILED })),
    );
    // A failed drill leaves its cluster running, which would starve the next drills.
    if (reset !== undefined && results[0].failures.length > 0) await runCommand(reset, path, reset);
  }
  if (reset !== undefined) await runCommand(reset, path, reset);
}

async function runTests(tests, isAgain) {
  const provided = new Map();
  for (const part of new Set(tests.map((test) => test.part))) {
    provided.set(part, await providePrograms(programsOf(part)));
  }
  const missing = new Set([...provided.values()].flatMap((each) => each.missing));
  if (missing.size > 0) exit(UNAVAILABLE, [...missing]);
  if (tests.some(({ project }) => USE_LIBRARIES.includes(project))) {
    await run(['node', 'scripts/redis-clients.js', '--python'], { reject: true });
  }
  if (!isAgain) for (const part of provided.keys()) forgetResults(part);
  // A signal ends the running test, and its part must still be reset after that.
  // The listener must stay registered: execa re-raises a signal that has no other listener.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, interrupt);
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

/** These results still count, because only a person can tell which parts a commit concerns. */
function printLaterCommits(tests, source) {
  const older = tests.filter(
    ({ reason, result }) => reason === undefined && String(result.trees) !== source.tree,
  );
  for (const group of groupBy(older, ({ result }) => result.commit)) {
    const commits = sourceCommitsAfter('.', group[0].result.commit);
    if (commits.length === 0) continue;
    const parts = [...new Set(group.map(({ part }) => part))].join(', ');
    const title = `\n${parts} passed before these commits. Repeat a part if CONTRIBUTING.md names it for one of them:`;
    console.log([title, ...commits].join('\n  '));
  }
}

/** The gate gets no record, because committing one would change the source that the gate has tested. */
function recordPassed(tests) {
  const passed = tests.filter(({ part, reason }) => reason === undefined && !GATE.includes(part));
  if (passed.length === 0) exit(1, ['These parts have no valid result outside the gate.']);
  const paths = groupBy(passed, ({ part }) => part).map((group) =>
    recordResults(
      group[0].part,
      group.map(({ result }) => result),
    ),
  );
  console.log(['Commit these files before the gate runs:', ...paths].join('\n  '));
}

/** Returns whether `parts` have passed. The last line says whether the whole check has. */
async function report(parts) {
  const source = readSource('.');
  const tests = await currentTests(source);
  const ofPart = (name) => tests.filter(({ part }) => part === name);
  const hasPassed = printSummary(parts.map((name) => stepOf(name, ofPart(name))));
  for (const { file, part, result, reason } of tests) {
    if (reason !== undefined || !result.isRepeat) continue;
    console.log(`${file} (${part}) failed, and then passed unchanged. Find the cause.`);
  }
  printLaterCommits(tests, source);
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
const { parts, isAgain, isList, isRecord } = readArguments(process.argv.slice(2));
const all = await currentTests(readSource('.'));
const tests = parts.flatMap((name) => all.filter(({ part }) => part === name));
const selected = isAgain ? tests.filter(({ reason }) => reason !== undefined) : tests;
for (const { part, file, reason } of isList ? selected : []) {
  console.log(`${part.padEnd(13)} ${file}${isAgain ? `: ${reason}` : ''}`);
}
if (isRecord) recordPassed(tests);
else printPlan(selected, tests.length - selected.length);
if (!isList && !isRecord) {
  if (selected.length > 0) await runTests(selected, isAgain);
  process.exitCode = (await report(parts)) ? 0 : 1;
}
