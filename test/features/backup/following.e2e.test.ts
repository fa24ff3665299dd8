/** What a worker and an archiver see between a restore and the moment at which they have followed it (N48). */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { execaNode } from 'execa';
import { expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { ArchiverProcess } from '../../support/archiver-process.ts';
import { cliEnvironment, RUN_JS } from '../../support/cli.ts';
import { discard } from '../../support/kept-backup.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

/** No other test uses this loopback address, so none can take the port between two steps. */
const HOST = '127.0.0.141';

/** Sends an inline command, and resolves to the start of its reply, or to `closed`. */
async function send(path: string, command: string): Promise<string> {
  const socket = connect(path, () => socket.write(`${command}\r\n`));
  const reply = once(socket, 'data').then(([bytes]) => String(bytes).trim());
  const closed = once(socket, 'close').then(() => 'closed');
  return await Promise.race([reply, closed])
    .catch(() => 'closed')
    .finally(() => socket.destroy());
}

it('a worker gets no new error, and an archiver with an empty archive does not exit', async () => {
  const [db, app, backup] = [new TempCluster(), new TempCluster(), new TempCluster()];
  const other = new TempCluster();
  const archivers: ArchiverProcess[] = [];
  onTestFinished(async () => {
    await Promise.all(archivers.map((archiver) => archiver.stop()));
    await discard(app, db, backup, other);
  });
  const [nodePort, redisPort] = await freePorts(2);
  const node = ['--nodes', '1', '--listen', `${HOST}:${nodePort}`];
  const invite = async (...offer: string[]) =>
    String((await db.json('invite', ...offer)).invitation);
  await db.ok('init', ...node);
  await db.ok('start');
  await backup.ok('join', await invite('admin', 'archive'));
  await app.ok('join', await invite('writer', 'shop'), '--redis', `${HOST}:${redisPort}`);
  await other.ok('join', await invite('writer', 'sidecar'));
  await app.ok('start');
  const sidecar = execaNode(RUN_JS, ['redis', '--socket', other.path('redis.sock')], {
    cwd: other.directory,
    env: cliEnvironment(),
    extendEnv: false,
    nodeOptions: [],
    reject: false,
  });
  onTestFinished(async () => {
    sidecar.kill();
    await sidecar;
  });
  let printed = '';
  sidecar.stderr.on('data', (chunk: Buffer) => (printed += chunk.toString()));
  await until(async () => (await send(other.path('redis.sock'), 'get b')) === '$-1', 'the sidecar');
  const socket = app.path('run', 'redis.sock');
  await until(async () => (await send(socket, 'set a 1')) === '+OK', 'the gateway');

  await db.ok('stop');
  const workers = [
    'brpop jobs 0',
    'eval "return redis.call(\'incr\', KEYS[1])" 1 count',
    'subscribe news',
  ];
  const waiting = workers.map((command) => send(socket, command));
  const atSidecar = send(other.path('redis.sock'), workers[1]!);
  const keep = ['--keep-users', '--keep-authority', 'tls', '--replace-cluster', '--keep-clients'];
  await db.ok('restore', '--from', 'data', '--force', ...node, ...keep);
  await db.ok('start');
  const archiver = new ArchiverProcess(backup.path('archive'), ['--dir', backup.directory]);
  archivers.push(archiver);
  // On a slow machine the gateway may have followed already, so these can also succeed.
  const [write, script] = [send(socket, 'set b 1'), send(socket, workers[1]!)];

  expect(await Promise.all(waiting)).toEqual(['closed', 'closed', 'closed']);
  expect(await write).toMatch(/^(?:-NOREPLICAS |\+OK$|closed$)/);
  expect(await script).toMatch(/^(?::1|closed)$/);
  await until(async () => (await send(socket, 'get a')) === '$1\r\n1', 'the gateway to follow');
  // Otherwise the last line of a gateway that serves could be its lockout.
  await until(
    () => printed.includes('successor-followed'),
    () => printed,
  );
  // A gateway accepts no connection while it waits for the old cluster's replies, so it must not wait.
  expect(await atSidecar).toBe('closed');
  expect(printed).toMatch(/connections-cut .* graceMs="0"/);
  const log = () => readFileSync(app.path('logs', 'redis.log'), 'utf8');
  await until(() => /connections-cut.*"graceMs":0/.test(log()), log);
  await archiver.upToDate();
  expect(await db.ok('status')).not.toContain('locked out');
  expect(await archiver.stop('SIGTERM')).toBe(0);
}, 300_000);
