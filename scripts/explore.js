/**
 * Tries every order of events in small clusters of the real protocol (test/explore/).
 *
 * It exits with 0 only if each scenario was searched to its end without a finding, and each of its
 * mutants was found. --only prints the transcript of a mutant too. --mutant tries one generated
 * mutant in the selected scenarios, and exits with 0 if any of them finds it.
 *
 * npm run explore -- --tier wide --workers 2 --max-states 5000000
 * npm run explore -- --only two-leaders,stale-stop-sign:72
 * npm run explore -- --tier quick --mutant 'reads.isConfirmed: confirmed >= round -> true'
 */

import { fork } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { hasPassed } from '../test/explore/job.ts';
import { planJobs, UsageError } from '../test/explore/plan.ts';
import { describeOutcome, formatCount, labelOf } from '../test/explore/report.ts';
import { readOptions } from './support/options.js';

const WORKER = join(import.meta.dirname, 'support/explore-worker.js');
/** Instances are rebuilt all the time, and a larger young generation saves collections. */
const WORKER_FLAGS = ['--min-semi-space-size=32', '--max-semi-space-size=32'];
/** A terminal shows the progress in one line that is overwritten. A log gets a line now and then. */
const PROGRESS_INTERVAL_MS = process.stderr.isTTY ? 250 : 30_000;

function exitWithUsage(message) {
  process.stderr.write(`${message}\n`);
  process.exit(64);
}

let options;
try {
  options = readOptions({
    tier: 'standard',
    only: '',
    mutant: '',
    'max-states': 5_000_000,
    workers: Math.min(4, availableParallelism()),
  });
} catch (error) {
  exitWithUsage(
    `${error.message}. The flags are --tier, --only, --mutant, --max-states and --workers.`,
  );
}
if (options.workers === 0) exitWithUsage('--workers must be at least 1');

process.on('SIGINT', () => process.exit(130));
process.on('SIGTERM', () => process.exit(143));

const only = options.only === '' ? [] : options.only.split(',');
const mutant = options.mutant || undefined;
let jobs;
try {
  jobs = planJobs({ tier: options.tier, only, mutant, maxStates: options['max-states'] });
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  exitWithUsage(error.message);
}

const waiting = [...jobs];
/** The progress of each running search, as text. */
const running = new Map();
const totals = { ended: 0, passed: 0, generated: 0, states: 0, cpuSeconds: 0 };

function print(text) {
  if (process.stderr.isTTY) process.stderr.write('\r\x1b[K');
  process.stdout.write(`${text}\n`);
}

function showProgress() {
  const line = `[${totals.ended}/${jobs.length}] ${[...running.values()].join('; ')}`;
  const { isTTY, columns } = process.stderr;
  process.stderr.write(isTTY ? `\r\x1b[K${line.slice(0, (columns || 80) - 1)}` : `${line}\n`);
}

/** Resolves with the worker's last message about the job. */
function search(worker, job) {
  running.set(job, labelOf(job));
  return new Promise((done) => {
    worker.on('exit', (status, signal) => {
      done({ kind: 'failed', reason: `its process ended with ${signal ?? `status ${status}`}` });
    });
    worker.on('message', (message) => {
      if (message.kind !== 'progress') return done(message);
      const { counts, waitingCount } = message;
      const task = counts.recoveries > 0 ? 'to recover from' : 'queued';
      const rest = `${formatCount(waitingCount)} ${task}`;
      running.set(job, `${labelOf(job)}: ${formatCount(counts.states)} states, ${rest}`);
    });
    worker.send(job);
  }).finally(() => {
    running.delete(job);
    worker.removeAllListeners('exit').removeAllListeners('message');
  });
}

async function work() {
  let worker;
  for (let job = waiting.shift(); job !== undefined; job = waiting.shift()) {
    if (!worker?.connected) worker = fork(WORKER, { execArgv: WORKER_FLAGS });
    const { kind, outcome, cpuSeconds, reason } = await search(worker, job);
    totals.ended += 1;
    if (kind === 'failed') {
      print(`FAIL ${labelOf(job)} is UNFINISHED: ${reason}`);
      continue;
    }
    const isGenerated = typeof job.mutant === 'string' && mutant === undefined;
    if (isGenerated && hasPassed(job, outcome)) totals.generated += 1;
    else print(describeOutcome(job, outcome, { cpuSeconds, isVerbose: only.length > 0 }));
    if (hasPassed(job, outcome)) totals.passed += 1;
    if (job.mutant === undefined) totals.states += outcome.counts.states;
    totals.cpuSeconds += cpuSeconds;
  }
  if (worker?.connected) worker.disconnect();
}

const timer = setInterval(showProgress, PROGRESS_INTERVAL_MS);
await Promise.all(Array.from({ length: Math.min(options.workers, jobs.length) }, work));
clearInterval(timer);
if (totals.generated > 0) print(`ok   ${totals.generated} generated mutants are found`);
const effort = `${formatCount(totals.states)} states of the source, ${totals.cpuSeconds.toFixed(0)} s of CPU`;
print(`\n${totals.passed} of ${jobs.length} searches passed (${effort})`);
process.exitCode = totals.passed >= (mutant === undefined ? jobs.length : 1) ? 0 : 1;
