/**
 * The commands and flags of docs/operate/deploy.md, with directories on loopback as its hosts,
 * `omnikv run` as its unit, and invitations instead of its token. The archiver's host is then lost under load, and replaced. At last, the
 * application's gateway hangs.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished, vi } from 'vitest';

import { freePorts } from '../../bench/ports.ts';
import { readRoot } from '../style/sources.ts';
import { AlertRules } from '../support/alert-rules.ts';
import { backupIn, untilArchiver } from '../support/kept-backup.ts';
import { MockBucket } from '../support/mock-bucket.ts';
import { RunProcess } from '../support/run-process.ts';
import { S3_KEYS, useS3Endpoint } from '../support/s3-server.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { pace, until } from '../support/until.ts';

const PAGE = readRoot('docs/operate/deploy.md');
const PLACE = 's3://acme-backups/shop';

/** The page's flag for the HTTP port, with a host's own port. */
async function unitFlags(): Promise<{ flags: readonly string[]; httpPort: number }> {
  const [httpPort = 0] = await freePorts(1);
  const line = /RUN_FLAGS=.* (--http \S+)/.exec(PAGE)![1]!;
  return { flags: line.replace(/\S+:16680/, `127.0.0.1:${httpPort}`).split(' '), httpPort };
}

function newHost(): TempCluster {
  const host = new TempCluster('c');
  onTestFinished(() => host.dispose());
  return host;
}

async function setUpBucket(admin: TempCluster): Promise<readonly string[]> {
  const endpoint = await new MockBucket({ validKeyId: S3_KEYS.accessKey }).start();
  useS3Endpoint(endpoint);
  onTestFinished(() => void vi.unstubAllEnvs());
  await admin.ok('keygen', 'backup.key');
  const { accessKey, secretKey } = S3_KEYS;
  writeFileSync(
    admin.path('bucket.env'),
    `AWS_ENDPOINT_URL=${endpoint}\nAWS_REGION=us-east-1\nAWS_ACCESS_KEY_ID=${accessKey}\nAWS_SECRET_ACCESS_KEY=${secretKey}\n`,
  );
  const flags = /(--backup s3:[^']+)'/.exec(PAGE)![1]!.split(' ');
  return flags.map((word) => word.replace('/etc/omnikv', admin.directory));
}

it("keeps every write in the archive through the loss of its writer's host, and pages without a gateway", async () => {
  const admin = newHost();
  const backupFlags = await setUpBucket(admin);
  const [redisPort, ...ports] = await freePorts(5);
  const addHost = async (inviter?: TempCluster, ...replace: string[]) => {
    const [host, listen] = [newHost(), ['--listen', `127.0.0.1:${ports.pop()!}`]];
    const offer = await inviter?.json('invite', 'node', ...replace);
    await host.ok(
      ...(offer ? ['join', String(offer.invitation)] : ['init', '--nodes', '1']),
      ...listen,
    );
    const { flags, httpPort } = await unitFlags();
    const unit = new RunProcess([...flags, ...backupFlags], { cwd: host.directory });
    onTestFinished(() => void unit.child.kill('SIGKILL'));
    await unit.logged('started');
    const archiverPid = await untilArchiver(host, inviter ? 'standby' : 'running');
    return { host, unit, archiverPid, httpPort };
  };
  const db1 = await addHost();
  const [db2, db3] = [await addHost(db1.host), await addHost(db1.host)];
  const check = ['entries', PLACE, '--check', '--key-file', 'backup.key'];
  const saved = ['--keep-authority', db1.host.path('tls'), '--key-file', 'backup.key'];
  await admin.ok('rescue', PLACE, ...saved, '--dry-run');

  const app = newHost();
  const { invitation } = await db1.host.json('invite', 'writer', 'app1');
  await app.ok('join', String(invitation), '--redis', String(redisPort));
  const password = await db1.host.ok(.../access password .*/.exec(PAGE)![0].split(' '));
  const redis = new Redis(`redis://shop:${password}@127.0.0.1:${redisPort!}`);
  onTestFinished(() => redis.disconnect());
  const load = { isOver: false, count: 0 };
  const writing = (async () => {
    for (; !load.isOver; await pace())
      load.count = await redis.incr('visits').catch(() => load.count);
  })();

  await until(() => load.count > 10, 'the first writes');
  db1.unit.child.kill('SIGKILL');
  process.kill(db1.archiverPid, 'SIGKILL');
  const isWriter = async ({ host }: typeof db2) =>
    (await backupIn(host)).archiver?.state === 'running';
  await until(async () => (await isWriter(db2)) || (await isWriter(db3)), 'a writer', 300_000);
  const db4 = await addHost(db2.host, '--replace', '1');
  expect(await db4.host.ok('metrics')).toContain('omnikv_archiver_state{state="standby"} 1');
  load.isOver = true;
  await writing;

  const isArchived = async (): Promise<boolean> => {
    const copy = await admin.ok('export', PLACE, '--key-file', 'backup.key', '--format', 'csv');
    return new RegExp(`^visits,.*\\b${load.count}\\b`, 'm').test(copy);
  };
  await until(isArchived, `${load.count} visits in the archive`, 120_000);
  expect(await admin.json(...check)).toMatchObject({ problems: [] });
  const restored = newHost();
  await restored.ok('restore', PLACE, '--key-file', admin.path('backup.key'), '--nodes', '1');
  await restored.ok('start');
  expect(await restored.ok('get', 'visits')).toBe(String(load.count));

  const rules = new AlertRules(admin, () => [db2, db3, db4].map(({ httpPort }) => httpPort));
  await rules.expectNotFiring(['OmnikvRedisUnavailable']);
  const { osPid } = JSON.parse(readFileSync(app.path('run/redis.json'), 'utf8')) as {
    osPid: number;
  };
  process.kill(osPid, 'SIGSTOP');
  await rules
    .expectFiring(['OmnikvRedisUnavailable'])
    .finally(() => process.kill(osPid, 'SIGCONT'));
}, 900_000);
