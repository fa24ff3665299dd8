/**
 * Upgrades a cluster of an earlier commit with a rolling restart, while clients write and read. It then
 * uses every new operation, and replaces a node. If the earlier release has a Redis gateway, that
 * gateway keeps running and must serve its connections throughout. An upgrade from 0.3.0 or later
 * is also rolled back once, before the feature level rises.
 *
 * No request may fail, the clients' history must be linearizable, and all nodes must have the same state. The
 * earlier commit is built once and cached.
 *
 * An upgrade from the last release also runs under BullMQ, which `node scripts/redis-clients.js` installs.
 * Every job must run exactly once.
 *
 * node scripts/upgrade.js --from d025f619 --concurrency 16 --pause-ms 0
 */

import { once } from 'node:events';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { builtCommit, resolveCommit } from './support/built-commit.js';
import { underCheckedLoad } from './support/checked-load.js';
import { startJobLoad } from './support/job-load.js';
import { createSandbox, killIfAlive, withCleanup } from './support/omnikv.js';
import { processesOf } from './support/processes.js';
import { readOptions } from './support/options.js';
import { connectToGateway, startQueueLoad, startRedisLoad } from './support/redis-load.js';

/** The first release. Its nodes cannot change their members. */
const FIRST = '35b0596';
/** The second release. It has only feature level 1, and no Redis gateway. */
const SECOND = '220eb36';
/** Release 0.2.0. Its gateway has only strings, and needs feature level 3. */
const THIRD = '18c3494f';
const PREVIOUS = 'd025f619';
/** The feature levels of the releases from 0.3.0 on. */
const LEVELS = {
  '38d8db21': 4,
  '7d7b0918': 5,
  da5c3d9a: 6,
  '22742a1d': 7,
  '0a76e47e': 7,
  '5d88333b': 8,
  [PREVIOUS]: 8,
};
/** `restart redis` raises the level this far, and only `upgrade finish` goes further. */
const AUTOMATIC_LEVEL = 6;
const HIGHEST_LEVEL = 8;
/** The releases from this level on can undo a flush without an archive. */
const UNDO_LEVEL = 8;
/** The exit status if the clone lacks the earlier commit. */
const UNAVAILABLE = 69;
const GATEWAY_SOCKET = 'run/redis.sock';
const options = readOptions({ from: PREVIOUS, concurrency: 16, 'pause-ms': 0 });
const hasGateway = ![FIRST, SECOND].includes(options.from);

/** The members must not change while a node is too old to decode a stop sign (M6). */
async function expectMembersToStay(sandbox) {
  const { exit, stderr } = await sandbox.run(['member', 'remove', '3']);
  if (exit !== 0 && stderr.includes('node 2 runs an earlier version')) return;
  throw new Error(`member remove beside earlier nodes ended with ${exit}: ${stderr}`);
}

async function expectOutput(sandbox, args, pattern, bin) {
  const stdout = await sandbox.ok(args, bin);
  if (!pattern.test(stdout)) throw new Error(`omnikv ${args.join(' ')} printed ${stdout}`);
}

/** An earlier node confirms that it has reloaded its faults, but it ignores those of disks. */
async function expectDiskFaultToBeReported(sandbox) {
  const { stderr } = await sandbox.run(['disk', '2', '--delay', '1ms']);
  await sandbox.ok(['disk', '--heal']);
  if (!stderr.includes('node 2 has not applied the change: it runs an earlier version')) {
    throw new Error(`disk beside earlier nodes said: ${stderr}`);
  }
}

/** An upgraded leader must not write an entry that its followers cannot read (O4). */
async function expectNewOperationsToWait(sandbox) {
  await expectOutput(sandbox, ['get', 'old', '--meta'], /kept/);
  const { stderr } = await sandbox.run(['put', 'new', '1', '--ttl', '1h']);
  if (!stderr.includes('OMNIKV_UPGRADE_PENDING')) throw new Error(`put --ttl said: ${stderr}`);
}

/** The new gateway needs feature level 4, so it must not replace the old one before all nodes can serve it. */
async function expectGatewayToStay(sandbox) {
  const { stderr } = await sandbox.run(['restart', 'redis']);
  if (!stderr.includes('OMNIKV_UPGRADE_PENDING')) throw new Error(`restart redis said: ${stderr}`);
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

/** Gives a gateway of this version, and one of 0.2.0, a key that holds a hash. */
async function useNewGateway(sandbox, path) {
  const oldPath = join(sandbox.directory, GATEWAY_SOCKET);
  const [current, old, other] = [path, oldPath, oldPath].map(connectToGateway);
  try {
    await current.expect('HSET hash field 1', ':1');
    await old.expect('INCR hash', /^-/);
    // The old gateway combines these with each other and with the load's commands, which must not fail.
    for (let count = 1; count <= 20; count++) {
      await Promise.all([old.expect('INCR hash', /^-/), other.expect('INCR beside', `:${count}`)]);
    }
    await old.expect('SET shared 1', '+OK');
    await current.expect('INCR shared', ':2');
    await old.expect('GET shared', '2');
    await current.expect('HGETALL hash', '[field 1]');
  } finally {
    for (const connection of [current, old, other]) connection.close();
  }
}

async function useNewOperations(sandbox) {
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

async function upgradeOlderRelease(sandbox) {
  await sandbox.ok(['restart', '1']);
  await sandbox.ok(['leader', 'move', '1']);
  if (options.from === FIRST) await expectMembersToStay(sandbox);
  else if (options.from === SECOND) await expectNewOperationsToWait(sandbox);
  else await expectGatewayToStay(sandbox);
  await expectDiskFaultToBeReported(sandbox);
  await sandbox.ok(['restart', '--rolling']);
  await useNewOperations(sandbox);
  if (options.from !== THIRD) return;
  await withFurtherGateway(sandbox, undefined, (path) => useNewGateway(sandbox, path));
}

/** Checks the level, and that every node runs the release of `bin`. */
async function expectCluster(sandbox, level, bin) {
  const [release] = /\d+\.\d+\.\d+/.exec(await sandbox.ok(['--version'], bin));
  const { store, nodes } = await sandbox.json(['status']);
  if (store.level === level && nodes.every(({ version }) => version === release)) return;
  throw new Error(`level ${store.level} on ${nodes.map(({ version }) => version).join(', ')}`);
}

/** Restarts the directory's gateway, which must say `pattern` and then serve. */
async function restartGateway(sandbox, pattern) {
  const { exit, stdout, stderr } = await sandbox.run(['restart', 'redis']);
  if (exit !== 0 || !pattern.test(stdout + stderr)) {
    throw new Error(`restart redis ended with ${exit}: ${stdout}${stderr}`);
  }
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

/** Has the new gateway write more than feature level 4 allows. */
async function writeLargeData(sandbox, expected) {
  const gateway = connectToGateway(join(sandbox.directory, GATEWAY_SOCKET));
  const script =
    "local v = string.rep('x', 2^22) redis.call('RPUSH', 'large', v, v) " +
    "return redis.call('SET', 'large-string', v)";
  await gateway.expect(`EVAL "${script}" 0`, expected).finally(() => gateway.close());
}

async function expectNoFinish(sandbox, flags, pattern) {
  const { exit, stderr } = await sandbox.run(['upgrade', 'finish', ...flags]);
  if (exit === 0 || !pattern.test(stderr))
    throw new Error(`upgrade finish ended with ${exit}: ${stderr}`);
}

/** Afterwards the earlier release still works as a client, but cannot run a node or harm its data. */
async function finishUpgrade(sandbox, earlier) {
  await sandbox.ok(['stop', '3']);
  await expectNoFinish(sandbox, ['--yes'], /node 3 does not answer/);
  await sandbox.ok(['start', '3']);
  await expectOutput(sandbox, ['upgrade', 'finish', '--yes'], /the upgrade is finished/);
  await expectCluster(sandbox, HIGHEST_LEVEL);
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
  const level = LEVELS[options.from];
  const isRaised = level < HIGHEST_LEVEL;
  const undoOlderFlush = level >= UNDO_LEVEL ? await flush(sandbox, 5) : undefined;
  await sandbox.ok(['restart', '1']);
  const unchanged = (reason) =>
    new RegExp(level < AUTOMATIC_LEVEL ? `not raised: ${reason}` : `at feature level ${level}`);
  await sandbox.ok(['leader', 'move', '2']);
  await restartGateway(sandbox, unchanged('the leader runs an older omnikv'));
  await sandbox.ok(['leader', 'move', '1']);
  await restartGateway(sandbox, unchanged('node 2 runs an older omnikv'));
  if (isRaised) await expectNoFinish(sandbox, ['--yes'], /node 2, 3 runs an older omnikv/);
  await writeLargeData(sandbox, level < 5 ? /^-.*OMNIKV_UPGRADE_PENDING/ : '+OK');
  await sandbox.ok(['restart', '--rolling']);
  await useNewOperations(sandbox);
  await sandbox.ok(['backup', 'upgraded.backup']);
  if (level >= AUTOMATIC_LEVEL) await restartGateway(sandbox, unchanged());
  if (isRaised) await expectNoFinish(sandbox, [], /no terminal to ask on/);
  await expectOutput(sandbox, ['upgrade'], /A rollback is possible/);
  await expectCluster(sandbox, level);

  // Each release reads what the other's nodes have kept, and serves it to the other's command.
  await undoOlderFlush?.(earlier);
  const undoNewerFlush = level >= UNDO_LEVEL ? await flush(sandbox, 6) : undefined;
  await rollBack(sandbox, earlier);
  await undoNewerFlush?.();

  await sandbox.ok(['restart', '--rolling']);
  const warning = level < AUTOMATIC_LEVEL ? `[^]*this raises the feature level from ${level}` : '';
  const reached = Math.max(level, AUTOMATIC_LEVEL);
  await restartGateway(sandbox, new RegExp(`is at feature level ${reached}${warning}`));
  await expectCluster(sandbox, reached);
  if (isRaised) await finishUpgrade(sandbox, earlier);
  else await expectOutput(sandbox, ['upgrade', 'finish', '--json'], /alreadyFinished/);
  await writeLargeData(sandbox, '+OK');
  await sandbox.ok(['leader', 'move']);
}

/** These are the manual's steps. `restart redis` of 0.4.0 would make an upgraded leader raise the level. */
async function rollBack(sandbox, earlier) {
  await sandbox.ok(['stop', 'redis'], earlier);
  await sandbox.ok(['start', 'redis'], earlier);
  await sandbox.ok(['restart', '--rolling'], earlier);
  await expectGatewayToServe(sandbox);
  await sandbox.ok(['export', 'upgraded.backup', '--output', 'upgraded.ndjson'], earlier);
  await sandbox.ok(['verify'], earlier);
  await expectCluster(sandbox, LEVELS[options.from], earlier);
}

/** Runs `work` while clients use the earlier release's gateway at `path`. */
async function underRedisLoad(sandbox, path, work) {
  const connections = [];
  const open = () => connections[connections.push(connectToGateway(path)) - 1];
  const pauseMs = options['pause-ms'];
  try {
    const stopWrites = startRedisLoad(open(), pauseMs);
    const stopQueue = options.from === THIRD ? undefined : await startQueueLoad(open, pauseMs);
    await work();
    const [rounds, jobs = 0] = await Promise.all([stopWrites(), stopQueue?.()]);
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
  const isRecent = options.from in LEVELS;
  const work = async () => {
    await sleep(1_000);
    await (isRecent ? upgradeAndRollBack(sandbox, earlier) : upgradeOlderRelease(sandbox));
    await sandbox.ok(['member', 'replace', '3']);
    await sleep(1_000);
  };
  const workUnderLoads = (path) => {
    const withJobs = () => underJobLoad(sandbox, path, work);
    return underRedisLoad(sandbox, path, options.from === PREVIOUS ? withJobs : work);
  };
  if (isRecent) await withFurtherGateway(sandbox, earlier, workUnderLoads);
  else if (hasGateway) await underRedisLoad(sandbox, join(sandbox.directory, GATEWAY_SOCKET), work);
  else await work();
}

async function upgrade(sandbox, earlier) {
  await sandbox.ok(['init', '--nodes', '3', ...(hasGateway ? ['--redis'] : [])], earlier);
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
