/**
 * Upgrades a cluster of the oldest supported release with a rolling restart, rolls it back, upgrades it
 * again, finishes the upgrade, and replaces a node. Meanwhile clients write and read, BullMQ runs jobs,
 * and a gateway of the earlier release must keep serving its connections.
 *
 * No request may fail, the clients' history must be linearizable, every job must run exactly once, and all
 * nodes must have the same state. The earlier commit is built once and cached, and
 * `node scripts/redis-clients.js` installs BullMQ.
 *
 * node scripts/upgrade.js --concurrency 16 --pause-ms 0
 */

import { once } from 'node:events';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  builtCommit,
  resolveCommit,
  SUPPORTED_COMMIT,
  SUPPORTED_LEVEL,
} from './support/built-commit.ts';
import { underCheckedLoad } from './support/checked-load.js';
import { startJobLoad } from './support/job-load.js';
import { createSandbox, killIfAlive, withCleanup } from './support/omnikv.js';
import { processesOf } from './support/processes.js';
import { readOptions } from './support/options.js';
import { connectToGateway, startQueueLoad, startRedisLoad } from './support/redis-load.js';

/** The exit status if the clone lacks the earlier commit. */
const UNAVAILABLE = 69;
const GATEWAY_SOCKET = 'run/redis.sock';
const options = readOptions({ from: SUPPORTED_COMMIT, concurrency: 16, 'pause-ms': 0 });

async function expectOutput(sandbox, args, pattern, bin) {
  const stdout = await sandbox.ok(args, bin);
  if (!pattern.test(stdout)) throw new Error(`omnikv ${args.join(' ')} printed ${stdout}`);
}

/** A socket's file exists a moment before its server listens. */
async function isListening(path) {
  const socket = connect(path);
  const isConnected = await once(socket, 'connect').then(
    () => true,
    () => false,
  );
  socket.destroy();
  return isConnected;
}

/** Runs `work` beside a further gateway, which `restart redis` leaves alone like one on another host. */
async function withFurtherGateway(sandbox, bin, work) {
  const path = join(sandbox.directory, 'further.sock');
  let answer;
  const exited = sandbox.run(['redis', '--socket', path], bin).then((result) => (answer = result));
  while (!(await isListening(path))) {
    if (answer !== undefined) throw new Error(`the gateway did not start: ${answer.stderr}`);
    await sleep(20);
  }
  try {
    return await work(path);
  } finally {
    for (const { osPid } of processesOf(path)) killIfAlive(osPid, 'SIGTERM');
    await exited;
  }
}

async function useNativeOperations(sandbox) {
  const { version } = await sandbox.json(['put', 'count', '5']);
  await expectOutput(sandbox, ['transaction', 'check old kept; decr count 2; put moved 2'], /3/);
  await expectOutput(sandbox, ['mget', 'count', 'moved'], /count\t3\nmoved\t2/);
  const stale = await sandbox.run(['del', 'count', '--if-version', String(version)]);
  if (stale.exit !== 5) throw new Error(`a stale conditional delete ended with ${stale.exit}`);
  await sandbox.ok(['quota', '1GiB']);
  await sandbox.ok(['expire', 'old', '1h']);
  await expectOutput(sandbox, ['lock', 'job', '--', 'echo', 'held'], /held/);
  await sandbox.ok(['put', 'brief', '1', '--ttl', '10ms']);
  while ((await sandbox.run(['get', 'brief'])).exit === 0) await sleep(10);
  const watch = ['watch', 'brief', '--since', String(version), '--for', '3s', '--json'];
  await expectOutput(sandbox, watch, /"put".*\n.*"isExpired":true/);
}

/** Checks the level, and that every node runs the release of `bin`. */
async function expectCluster(sandbox, level, bin) {
  const [release] = /\d+\.\d+\.\d+/.exec(await sandbox.ok(['--version'], bin));
  const { store, nodes } = await sandbox.json(['status']);
  if (store.level === level && nodes.every(({ version }) => version === release)) return;
  throw new Error(`level ${store.level} on ${nodes.map(({ version }) => version).join(', ')}`);
}

async function restartGateway(sandbox) {
  await sandbox.ok(['restart', 'redis']);
  await expectGatewayToServe(sandbox);
}

async function expectGatewayToServe(sandbox) {
  const gateway = connectToGateway(join(sandbox.directory, GATEWAY_SOCKET));
  try {
    await gateway.expect('XADD restarts * by upgrade', /^\d+-\d+$/);
    await gateway.expect('EXPIRE restarts 3600', ':1');
    await gateway.expect('GET old', 'kept');
  } finally {
    gateway.close();
  }
}

/** Writes a command that needs several log entries. */
async function writeLargeData(sandbox) {
  const gateway = connectToGateway(join(sandbox.directory, GATEWAY_SOCKET));
  const script =
    "local v = string.rep('x', 2^22) redis.call('RPUSH', 'large', v, v) " +
    "return redis.call('SET', 'large-string', v)";
  await gateway.expect(`EVAL "${script}" 0`, '+OK').finally(() => gateway.close());
}

async function expectNoFinish(sandbox, flags, pattern) {
  const { exit, stderr } = await sandbox.run(['upgrade', 'finish', ...flags]);
  if (exit === 0 || !pattern.test(stderr))
    throw new Error(`upgrade finish ended with ${exit}: ${stderr}`);
}

/** Afterwards the earlier release still works as a client, but cannot run a node or harm its data. */
async function finishUpgrade(sandbox, highestLevel, earlier) {
  await sandbox.ok(['stop', '3']);
  await expectNoFinish(sandbox, ['--yes'], /node 3 does not answer/);
  await sandbox.ok(['start', '3']);
  await expectOutput(sandbox, ['upgrade', 'finish', '--yes'], /the upgrade is finished/);
  await expectCluster(sandbox, highestLevel);
  await expectOutput(sandbox, ['get', 'old'], /kept/, earlier);
  await sandbox.ok(['verify']);
  await sandbox.ok(['stop', '3']);
  const { exit, stderr } = await sandbox.run(['start', '3'], earlier);
  if (exit === 0) throw new Error('the earlier release started at the highest level');
  process.stdout.write(`the earlier release refuses to start: ${stderr}`);
  await sandbox.ok(['restart', '3']);
}

async function expectInDatabase(sandbox, db, command, expected) {
  const gateway = connectToGateway(join(sandbox.directory, GATEWAY_SOCKET));
  try {
    await gateway.expect(`SELECT ${db}`, '+OK');
    await gateway.expect(command, expected);
  } finally {
    gateway.close();
  }
}

/** Flushes a database with one key. Returns a function that undoes this with the command line `bin`. */
async function flush(sandbox, db) {
  await expectInDatabase(sandbox, db, 'SET flushed back', '+OK');
  await expectInDatabase(sandbox, db, 'FLUSHDB', '+OK');
  return async (bin) => {
    const { flushes, error } = await sandbox.json(['undo', '--db', String(db)]);
    const kept = flushes?.find(({ databases }) => databases.includes(db));
    if (kept === undefined)
      throw new Error(`the flush of database ${db} is lost: ${error?.message}`);
    await sandbox.ok(['undo', '--before', String(kept.index), '--yes'], bin);
    await expectInDatabase(sandbox, db, 'GET flushed', 'back');
  };
}

async function upgradeAndRollBack(sandbox, earlier) {
  const { highestLevel } = await sandbox.json(['upgrade']);
  const isRaised = highestLevel > SUPPORTED_LEVEL;
  const undoOlderFlush = await flush(sandbox, 5);
  await sandbox.ok(['restart', '1']);
  for (const leader of ['2', '1']) {
    await sandbox.ok(['leader', 'move', leader, '--timeout', '90s']);
    await restartGateway(sandbox);
  }
  if (isRaised) await expectNoFinish(sandbox, ['--yes'], /node 2, 3 runs an older omnikv/);
  await writeLargeData(sandbox);
  await sandbox.ok(['restart', '--rolling']);
  await useNativeOperations(sandbox);
  await sandbox.ok(['backup', 'upgraded.backup']);
  if (isRaised) await expectNoFinish(sandbox, [], /no terminal to ask on/);
  await expectOutput(sandbox, ['upgrade'], /A rollback is possible/);
  await expectCluster(sandbox, SUPPORTED_LEVEL);

  // Each release reads what the other's nodes have kept, and serves it to the other's command.
  await undoOlderFlush(earlier);
  const undoNewerFlush = await flush(sandbox, 6);
  await rollBack(sandbox, earlier);
  await undoNewerFlush();

  await sandbox.ok(['restart', '--rolling']);
  await restartGateway(sandbox);
  await expectCluster(sandbox, SUPPORTED_LEVEL);
  if (isRaised) await finishUpgrade(sandbox, highestLevel, earlier);
  else await expectOutput(sandbox, ['upgrade', 'finish', '--json'], /alreadyFinished/);
  await writeLargeData(sandbox);
  await sandbox.ok(['leader', 'move', '--timeout', '90s']);
}

/** These are the manual's steps. */
async function rollBack(sandbox, earlier) {
  await sandbox.ok(['stop', 'redis'], earlier);
  await sandbox.ok(['start', 'redis'], earlier);
  await sandbox.ok(['restart', '--rolling'], earlier);
  await expectGatewayToServe(sandbox);
  await sandbox.ok(['export', 'upgraded.backup', '--output', 'upgraded.ndjson'], earlier);
  await sandbox.ok(['verify'], earlier);
  await expectCluster(sandbox, SUPPORTED_LEVEL, earlier);
}

/** Runs `work` while clients use the earlier release's gateway at `path`. */
async function underRedisLoad(sandbox, path, work) {
  const connections = [];
  const open = () => connections[connections.push(connectToGateway(path)) - 1];
  const pauseMs = options['pause-ms'];
  try {
    const stopWrites = startRedisLoad(open(), pauseMs);
    const stopQueue = await startQueueLoad(open, pauseMs);
    await work();
    const [rounds, jobs] = await Promise.all([stopWrites(), stopQueue()]);
    await expectOutput(sandbox, ['get', 'redis-counter'], new RegExp(`^${rounds}\n`));
    process.stdout.write(
      `the gateway of ${options.from} served ${rounds} rounds of commands and ${jobs} jobs\n`,
    );
  } finally {
    for (const connection of connections) connection.close();
  }
}

/**
 * Runs `work` while BullMQ passes jobs in both directions between the earlier release's gateway at
 * `path` and the directory's gateway, which is upgraded and rolled back.
 */
async function underJobLoad(sandbox, path, work) {
  const restartedPath = join(sandbox.directory, GATEWAY_SOCKET);
  const stops = await Promise.all([
    startJobLoad('to-restarted', path, restartedPath),
    startJobLoad('from-restarted', restartedPath, path),
  ]);
  await work();
  const counts = await Promise.all(stops.map((stop) => stop()));
  process.stdout.write(`BullMQ ran each of ${counts.join(' and ')} jobs once\n`);
}

async function replaceNodes(sandbox, earlier) {
  const work = async () => {
    await sleep(1_000);
    await upgradeAndRollBack(sandbox, earlier);
    await sandbox.ok(['member', 'replace', '3']);
    await sleep(1_000);
  };
  await withFurtherGateway(sandbox, earlier, (path) =>
    underRedisLoad(sandbox, path, () => underJobLoad(sandbox, path, work)),
  );
}

async function upgrade(sandbox, earlier) {
  await sandbox.ok(['init', '--nodes', '3', '--redis'], earlier);
  await sandbox.ok(['start'], earlier);
  await sandbox.ok(['put', 'old', 'kept', '--text'], earlier);
  const load = { concurrency: options.concurrency, pauseMs: options['pause-ms'] };
  const report = await underCheckedLoad(sandbox, load, () => replaceNodes(sandbox, earlier));
  await sandbox.ok(['verify']);
  await sandbox.ok(['stop']);
  await sandbox.ok(['verify', '--files', 'all']);
  const { operationCount, errors, unknown, firstError } = report;
  process.stdout.write(
    `${options.from} to here: ${operationCount} acknowledged calls, ${errors} failed, ${unknown} unknown\n`,
  );
  if (errors + unknown > 0) {
    throw new Error('requests failed while nodes were restarted', { cause: firstError });
  }
}

/** A node that replays the load's log on a busy machine takes longer than these commands wait by default. */
function withPatientWaits(sandbox) {
  const waits = ([name]) => ['start', 'restart', 'verify'].includes(name);
  const ok = (args, bin) => sandbox.ok(waits(args) ? [...args, '--timeout', '300s'] : args, bin);
  return { ...sandbox, ok };
}

const commit = resolveCommit(options.from);
if (commit === undefined) {
  process.stderr.write(
    `no upgrade: ${options.from} is not in this clone (git fetch --unshallow)\n`,
  );
  process.exit(UNAVAILABLE);
}

const earlier = join(builtCommit(commit), 'bin/run.js');
const sandbox = withPatientWaits(await createSandbox('upgrade'));
await withCleanup(sandbox, () => upgrade(sandbox, earlier));
