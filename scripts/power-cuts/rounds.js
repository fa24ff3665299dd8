/**
 * The rounds of power-cuts.js, which starts this file in its namespaces. A round loads the cluster,
 * cuts the power, starts the nodes from what is left, and checks every key. The last line of the
 * output is a summary in JSON. The seed repeats the choices, but not the timing of real processes.
 */

import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { Prng } from '../../src/lab/simulator/base/prng.ts';
import { createSandbox, killIfAlive } from '../support/omnikv.js';
import { processesOf } from '../support/processes.js';
import { Disk, mountCloningFileSystem } from './disk.js';
import { Load } from './load.js';

const PATIENT = ['--timeout', '120s'];
const DEADLINE_MS = 300_000;
const POLL_MS = 20;
/** Small segments let most rounds create and delete some. */
const SEGMENT_BYTES = 1024 * 1024;

if (process.ppid !== 1) throw new Error('Run scripts/power-cuts.js, which creates the namespaces.');
const options = JSON.parse(process.argv[2]);
/**
 * The control has one node. Among three, a node that has lost its promise can use a ballot twice, and
 * then stops at an assertion before the lost writes are counted.
 */
const isControl = options.sync === 'never';
const prng = new Prng(options.seed);
await mountCloningFileSystem(tmpdir());
const sandbox = await createSandbox('cluster');
const disk = new Disk(tmpdir(), sandbox.directory);
const load = new Load(sandbox.directory);
const counts = { cuts: 0, cutsInSnapshots: 0, cutsInChanges: 0, cutsInStarts: 0, changes: 0 };

/** `--dir` lets `processesOf` find the command, which a power cut must end too. */
const commandLine = (words) => [...words, '--dir', sandbox.directory, ...PATIENT];
const omnikv = (...words) => sandbox.ok(commandLine(words));
const namesIn = (...path) => {
  const folder = join(sandbox.directory, ...path);
  return existsSync(folder) ? readdirSync(folder) : [];
};
const configuredPids = () =>
  namesIn('config').flatMap((name) => /^node(\d+)\.toml$/.exec(name)?.[1] ?? []);
const isWritingSnapshot = () =>
  configuredPids().some((pid) =>
    namesIn('data', `node${pid}`, 'snap').some((name) => name.endsWith('.tmp')),
  );

async function until(isDone, what) {
  const deadlineMs = performance.now() + DEADLINE_MS;
  while (!(await isDone())) {
    load.checkWriters();
    if (performance.now() > deadlineMs) throw new Error(`waited in vain for ${what}`);
    await sleep(POLL_MS);
  }
}

/** Waits for a random number of writes, so that a slow machine reaches the same moments. */
async function someWrites(maxCount, command) {
  const wanted = load.acknowledgedCount + prng.int(1, maxCount);
  await until(() => load.acknowledgedCount >= wanted || command?.hasEnded, 'writes');
}

/** Starts a command that the cut may interrupt. It must not fail before that. */
function inBackground(...words) {
  const command = { hasEnded: false, error: undefined };
  void omnikv(...words)
    .catch((error) => (command.error = error))
    .finally(() => (command.hasEnded = true));
  return command;
}

function signalAll(signal) {
  const processes = processesOf(sandbox.directory);
  for (const { osPid } of processes) killIfAlive(osPid, signal);
  return processes;
}

/** A command may have started a node meanwhile. A dying process keeps its files open until it is gone. */
async function killAll() {
  const killed = signalAll('SIGKILL');
  if (killed.length === 0) return;
  await until(() => killed.every(({ osPid }) => !existsSync(`/proc/${osPid}`)), 'the killed nodes');
  await killAll();
}

/**
 * A cut of running nodes can fall into any request to the disk. If the nodes are suspended first, they
 * cannot use the time that the clone takes to sync a write which they have acknowledged too early.
 */
async function cutPower(command) {
  if (command?.error !== undefined) throw command.error;
  load.checkWriters();
  if (prng.chance(0.5)) signalAll('SIGSTOP');
  load.stopCounting();
  if (isWritingSnapshot()) counts.cutsInSnapshots += 1;
  await disk.cut();
  await killAll();
  await load.disconnect();
  await disk.reboot();
  counts.cuts += 1;
}

class LostWrites extends Error {
  constructor(keys) {
    super(`${keys.length} keys lost a write, such as ${keys[0]}`);
    this.count = keys.length;
  }
}

async function startAndCheck(...pids) {
  await omnikv('start', ...pids);
  const wrong = await load.connectAndCheck();
  if (wrong.length > 0) throw new LostWrites(wrong);
}

async function amidWrites() {
  await startAndCheck();
  load.start();
  await someWrites(60);
  await cutPower();
}

async function nearSnapshot() {
  await startAndCheck();
  load.start();
  await until(isWritingSnapshot, 'a snapshot');
  // The later cuts fall on the snapshot's rename, and on the compaction that follows it.
  if (prng.chance(0.5)) await until(() => !isWritingSnapshot(), 'the end of a snapshot');
  await someWrites(20);
  await cutPower();
}

/** Any two nodes must have every write. The next cut strikes while the third recovers or catches up. */
async function duringStart() {
  const [late, ...quorum] = prng.shuffle(configuredPids());
  await startAndCheck(...quorum);
  const command = inBackground('start', late);
  await until(() => command.hasEnded || isRunning(late), `node ${late}`);
  load.start();
  await someWrites(60, command);
  if (!command.hasEnded) counts.cutsInStarts += 1;
  await cutPower(command);
}

function isRunning(pid) {
  return processesOf(sandbox.directory).some(({ command }) => command.includes(`--node ${pid} `));
}

/** The manual promises that the same command completes an interrupted change. */
async function duringChange() {
  await startAndCheck();
  const before = configuredPids();
  const old = prng.pick(before);
  const command = inBackground('member', 'replace', old);
  await until(() => command.hasEnded || String(configuredPids()) !== String(before), 'a new node');
  load.start();
  await someWrites(prng.pick([10, 100, 500]), command);
  const isAcknowledged = command.hasEnded;
  if (!isAcknowledged) counts.cutsInChanges += 1;
  await cutPower(command);
  await startAndCheck();
  if (!isAcknowledged && configuredPids().includes(old)) await omnikv('member', 'replace', old);
  const { members } = JSON.parse(await omnikv('member', 'list', '--json'));
  if (members.length !== before.length || members.includes(Number(old))) {
    throw new Error(`node ${old} was replaced, but the members are ${members.join(', ')}`);
  }
  counts.changes += 1;
  await cutPower();
}

async function createCluster() {
  await disk.create(options['file-system']);
  await sandbox.ok(['init', '--nodes', isControl ? '1' : '3']);
  for (const pid of configuredPids()) {
    const path = join(sandbox.directory, 'config', `node${pid}.toml`);
    const text = readFileSync(path, 'utf8')
      .replace(/^# segment_bytes = .*$/m, `segment_bytes = ${SEGMENT_BYTES}`)
      .replace(/^# sync = .*$/m, `sync = "${options.sync}"`);
    // Only these edits are synced here, because `init` must sync its own files.
    writeFileSync(path, text, { flush: true });
  }
}

/** Each cycle has all kinds of rounds in a random order, so that a short run has them too. */
const CYCLE = isControl
  ? [amidWrites]
  : [amidWrites, amidWrites, nearSnapshot, nearSnapshot, duringStart, duringChange];

async function run() {
  await createCluster();
  const rounds = [amidWrites];
  while (counts.cuts < options.cuts) {
    if (rounds.length === 0) rounds.push(...prng.shuffle(CYCLE));
    const round = rounds.shift();
    await round();
    console.error(`cut ${counts.cuts} (${round.name}): ${load.acknowledgedCount} writes so far`);
  }
  await startAndCheck();
  await omnikv('verify');
  await omnikv('verify', '--files');
  const { nodes } = JSON.parse(await omnikv('status', '--json'));
  return { compactedIdx: Math.min(...nodes.map((node) => node.compactedIdx)), lostKeys: 0 };
}

function printLogs() {
  for (const name of namesIn('logs')) {
    const lines = readFileSync(join(sandbox.directory, 'logs', name), 'utf8').split('\n');
    console.error(`\n${name}:\n${lines.slice(-15).join('\n')}`);
  }
}

const outcome = await run().catch((error) => {
  printLogs();
  console.error(`seed ${options.seed}, after cut ${counts.cuts}: ${error.stack}`);
  return error instanceof LostWrites ? { lostKeys: error.count } : { error: error.message };
});
console.log(JSON.stringify({ ...counts, writes: load.acknowledgedCount, ...outcome }));
process.exit(outcome.lostKeys === 0 ? 0 : 1);
