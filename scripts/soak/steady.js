/**
 * Looks for leaks in the nodes, a gateway, an archiver and a client.
 *
 * First, `omnikv bench` overwrites a fixed set of keys for minutes.
 * No put may fail, and no election may happen. Each node must keep its data below 1 GB, and must
 * use about as much memory and as many open files in the last third of the run as in the second
 * (R6, R7). The first third is the warm-up.
 *
 * Then each load of `steady/loads.js` runs, and no process may keep memory or files for its steps.
 * `--leak gateway`, `archiver` or `node` plants a leak there, which must fail the run.
 *
 * npm run soak -- steady --seconds 600 --value-size 1024
 * npm run soak -- steady --seconds 0 --loads connections,channels --leak gateway
 */

import { mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { connectTo } from '../support/cluster-client.js';
import { createSandbox, withCleanup } from '../support/omnikv.js';
import { readOptions } from '../support/options.js';
import { checkGrowth } from './steady/growth.js';
import { LOADS } from './steady/loads.js';

const options = readOptions({
  seconds: 600,
  'value-size': 8,
  concurrency: 256,
  nodes: 3,
  loads: Object.keys(LOADS).join(),
  steps: 3_000,
  leak: '',
});
const SAMPLE_MS = 1_000;
const MAX_MEMORY_GROWTH = 1.15;
const MAX_DISK_MB = 1_000;
/** A segment that is being prepared, or read for a follower, is open for a moment. */
const MAX_MORE_FILES = 2;

function check(holds, finding) {
  process.stdout.write(`${holds ? 'ok    ' : 'FAILED'} ${finding}\n`);
  if (!holds) process.exitCode = 1;
}

async function statusesOf(sandbox) {
  const client = connectTo(sandbox.directory, {});
  const asked = Array.from({ length: options.nodes }, (_, at) => client.status(at + 1));
  return await Promise.all(asked).finally(() => client.close());
}

function sampleOf(sandbox, { pid, osPid }) {
  const data = join(sandbox.directory, 'data', `node${pid}`);
  const sizeOf = (name) => statSync(join(data, name), { throwIfNoEntry: false })?.size ?? 0;
  const memoryKib = /^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${osPid}/status`, 'utf8'))?.[1];
  return {
    memoryMib: Math.round(Number(memoryKib) / 1024),
    fileCount: readdirSync(`/proc/${osPid}/fd`).length,
    diskMb:
      readdirSync(data, { recursive: true }).reduce((sum, name) => sum + sizeOf(name), 0) / 1e6,
  };
}

function checkNode(pid, samples) {
  const third = Math.floor(samples.length / 3);
  const parts = [samples.slice(third, 2 * third), samples.slice(2 * third)];
  const median = (values) => values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)];
  const memory = parts.map((part) => median(part.map(({ memoryMib }) => memoryMib)));
  const files = parts.map((part) => Math.max(...part.map(({ fileCount }) => fileCount)));
  const diskMb = Math.max(...samples.map((sample) => sample.diskMb));
  check(memory[1] <= memory[0] * MAX_MEMORY_GROWTH, `node ${pid}: ${memory.join(' → ')} MiB`);
  check(files[1] <= files[0] + MAX_MORE_FILES, `node ${pid}: ${files.join(' → ')} open files`);
  check(diskMb < MAX_DISK_MB, `node ${pid}: at most ${diskMb.toFixed(0)} MB on disk`);
}

/** Calls `sample` regularly until `promise` settles, and returns its value. */
async function sampling(promise, sample) {
  let isSettled = false;
  const settled = promise.finally(() => (isSettled = true));
  while (!isSettled) {
    sample();
    await Promise.race([settled, sleep(SAMPLE_MS)]);
  }
  return await settled;
}

async function checkPuts(sandbox) {
  const before = await statusesOf(sandbox);
  const samples = before.map(() => []);
  const flags = ['value-size', 'concurrency'].map((name) => `--${name}=${options[name]}`);
  const bench = sandbox.ok(['bench', ...flags, `--duration=${options.seconds}s`, '--json']);
  const { operations, errors, unknown } = JSON.parse(
    await sampling(bench, () =>
      before.map((node, at) => samples[at].push(sampleOf(sandbox, node))),
    ),
  );
  check(errors + unknown === 0, `${operations} puts, ${errors} failed, ${unknown} unknown`);
  const ballots = [before, await statusesOf(sandbox)].map(
    (statuses) => statuses.find(({ isServing }) => isServing)?.promise,
  );
  check(ballots[0] === ballots[1], `ballot ${ballots.join(' → ')}`);
  for (const [at, { pid }] of before.entries()) checkNode(pid, samples[at]);
}

async function run(sandbox) {
  const { directory } = sandbox;
  const names = options.loads.split(',').filter(Boolean);
  const unknown = names.find((name) => !Object.hasOwn(LOADS, name));
  if (unknown !== undefined)
    throw new Error(`--loads ${unknown}: expected one of ${Object.keys(LOADS).join(', ')}`);
  if (!['', 'node', 'gateway', 'archiver'].includes(options.leak))
    throw new Error(`--leak ${options.leak}: expected node, gateway or archiver`);
  const probes = join(directory, '../probes');
  mkdirSync(probes);
  await sandbox.ok(['init', '--nodes', String(options.nodes), '--redis', '--backup', '../archive']);
  const preload = JSON.stringify(fileURLToPath(new URL('steady/probe.cjs', import.meta.url)));
  Object.assign(process.env, {
    OMNIKV_NODE_OPTIONS: `${process.env.OMNIKV_NODE_OPTIONS ?? ''} --require ${preload}`,
    OMNIKV_SOAK_PROBES: probes,
    OMNIKV_SOAK_LEAK: options.leak,
  });
  await sandbox.ok(['start', '--timeout', '90s']);
  const probeCount = readdirSync(probes).length;
  check(probeCount === options.nodes + 2, `${probeCount} processes have a probe`);
  if (options.seconds > 0) await checkPuts(sandbox);
  await checkGrowth({ directory, probes, names, stepCount: options.steps }, check);
}

const sandbox = await createSandbox('steady');
await withCleanup(sandbox, () => run(sandbox));
