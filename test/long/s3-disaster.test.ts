/**
 * An operator loses all hosts while BullMQ runs, and rescues the cluster from an encrypted bucket with the
 * commands of the manual. Each "host" is a directory with ports on loopback.
 */

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../bench/ports.ts';
import { openStore } from '../../src/features/backup/object-store/index.ts';
import { readAll } from '../../src/features/backup/object-store/store.ts';
import { cliEnvironment, RUN_JS } from '../support/cli.ts';
import { codeBlocks } from '../support/console-examples.ts';
import { BUCKET, S3Server } from '../support/s3-server.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';

const { Queue, Worker } = createRequire(join(import.meta.dirname, '../redis-clients/'))('bullmq');

/** No other test uses this loopback address, so none can take a port between two steps. */
const HOST = '127.0.0.76';
const PATIENCE_MS = 240_000;
const ARCHIVE = `s3://${BUCKET}/shop`;

const [redisPort = 0, ...nodePorts] = await freePorts(4);
const addressOf = (pid: number): string => `${HOST}:${nodePorts[pid - 1]}`;
const newHost = () => new TempCluster('', { process: 'own' });
const oldHosts = [newHost(), newHost(), newHost()] as const;
const newHosts = [newHost(), newHost(), newHost()] as const;
const [[db1], [newDb1]] = [oldHosts, newHosts];
const server = await S3Server.create();

beforeAll(async () => await server.start());
afterAll(async () => {
  await Promise.all([...oldHosts, ...newHosts].map((host) => host.dispose()));
  await server.dispose();
});

/** The words of the manual's example for this command, with the test's address. */
function fromManual(command: string): string[] {
  const lines = codeBlocks('docs/operate/back-up-and-restore.md', 'sh').join('').split('\n');
  // The emergency page pipes the saved files into its rescue.
  const emergency = codeBlocks('docs/operate/emergency.md', 'text').join('');
  lines.push(/omnikv rescue s3:.*/.exec(emergency)![0]);
  const line = lines.find((each) => each.startsWith(`omnikv ${command} `))!;
  const filled = line.replace(/ +#.*/, '').replaceAll('db1', addressOf(1));
  return filled.split(' ').slice(1);
}

async function startHosts([first, ...others]: typeof oldHosts): Promise<void> {
  writeFileSync(
    first.path('config', 'redis.toml'),
    `listen = "${HOST}:${redisPort}"\ntls = true\n`,
  );
  await first.ok('start');
  for (const [at, host] of others.entries()) {
    const { invitation } = await first.json('invite', 'node');
    await host.ok('join', String(invitation), '--listen', addressOf(at + 2));
    await host.ok('start');
  }
}

/** Every second job is delayed for a day, so it can run only if the archive brings it back. */
function startApplication(password: string) {
  const tls = { ca: readFileSync(db1.path('tls', 'ca.pem')) };
  const login = { username: 'shop', password };
  const connection = { host: HOST, port: redisPort, ...login, tls, retryStrategy: () => 500 };
  const [added, ran] = [[] as number[], new Set<number>()];
  const queue = new Queue('jobs', { connection }).on('error', () => undefined);
  const run = ({ data }: { readonly data: { readonly n: number } }) => void ran.add(data.n);
  const stalls = { lockDuration: 5_000, stalledInterval: 2_000, maxStalledCount: 100 };
  const worker = new Worker('jobs', run, { connection, ...stalls }).on('error', () => undefined);
  const stopping = new AbortController();
  const adding = (async () => {
    for (let n = 0; !stopping.signal.aborted; n++) {
      const job = await queue.add('job', { n }, { delay: (n % 2) * 86_400_000 }).catch(() => false);
      if (job !== false) added.push(n);
      await sleep(200);
    }
  })();
  onTestFinished(async () => {
    stopping.abort();
    await Promise.all([worker.close(true), queue.disconnect()]);
  });
  const releaseDelayed = async (): Promise<void> => {
    stopping.abort();
    await adding;
    await queue.promoteJobs();
  };
  return { added, ran, releaseDelayed };
}

it('every archived job runs after all hosts were lost', { timeout: 900_000 }, async () => {
  await db1.ok('init', '--nodes', '1', '--listen', addressOf(1));
  await startHosts(oldHosts);
  const password = await db1.ok('access', 'password', 'shop', '--role', 'writer');
  await db1.ok(...fromManual('keygen'));
  const saved = ['tls/ca.pem', 'tls/ca.key', 'backup.key'].map((name) =>
    readFileSync(db1.path(name)),
  );
  const options = { cwd: db1.directory, env: cliEnvironment(), extendEnv: false, reject: false };
  const archiver = execa(process.execPath, [RUN_JS, ...fromManual('backup')], options);
  onTestFinished(() => void archiver.kill('SIGKILL'));
  let output = '';
  for (const stream of [archiver.stdout, archiver.stderr])
    stream.on('data', (chunk: Buffer) => (output += String(chunk)));
  await until(
    () => output.includes('up to date'),
    () => output,
    PATIENCE_MS,
  );

  const { added, ran, releaseDelayed } = startApplication(password);
  const addJobs = async (count: number): Promise<void> => {
    const total = added.length + count;
    await until(() => added.length >= total, 'more jobs', PATIENCE_MS);
  };
  await addJobs(10);
  await server.kill();
  await addJobs(30);
  await server.start();
  const archived = [...added];
  await db1.ok('put', 'marker', '1');
  const exported = () => db1.ok('export', ARCHIVE, '--key-file', 'backup.key', '--native-only');
  await until(
    async () => (await exported()).includes('"marker"'),
    () => output,
    PATIENCE_MS,
  );

  archiver.kill('SIGKILL');
  await archiver;
  for (const osPid of oldHosts.flatMap((host) => host.livingProcesses()))
    process.kill(osPid, 'SIGKILL');
  await Promise.all(oldHosts.map((host) => host.ok('destroy', '--yes')));
  const lostCount = added.length;
  await db1.ok(...fromManual('entries'));
  rmSync(db1.path('backup.key'));

  const store = await openStore(ARCHIVE);
  for (const { name } of await store.list()) {
    expect(String(await readAll(store.get(name))), name).toMatch(/^age-encryption/);
  }
  await newDb1.ok('keygen', 'wrong.key');
  for (const flags of [[], ['--key-file', 'wrong.key']])
    expect((await newDb1.json('restore', ARCHIVE, ...flags)).error?.code).toBe('OMNIKV_KEY_FILE');

  const input = Buffer.concat(saved);
  const rescued = await newDb1.run(fromManual('rescue'), { input, timeoutMs: PATIENCE_MS });
  expect(rescued.status, rescued.stderr).toBe(0);
  await startHosts(newHosts);
  await addJobs(10);
  await releaseDelayed();
  const missing = () => [...archived, ...added.slice(lostCount)].filter((n) => !ran.has(n));
  await until(
    () => missing().length === 0,
    () => `the jobs ${missing().join()}`,
    PATIENCE_MS,
  );
});
