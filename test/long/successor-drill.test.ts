/**
 * Two of three hosts are lost while BullMQ runs, and the clients follow the restore without a visit.
 * The tests share one cluster, and build on each other.
 */

import { once } from 'node:events';
import { cpSync, existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { bytesOfHex } from '../../src/core/base/bytes.ts';
import { parseTcpEndpoint } from '../../src/core/base/endpoint.ts';
import type { Credentials } from '../../src/core/transport/credentials.ts';
import {
  keyIdOf,
  readCredentials,
  readSavedAuthority,
  renewalRequestCodec,
  successorRequestCodec,
} from '../../src/features/hosts/certificates/index.ts';
import { realScheduler } from '../../src/core/base/platform/node/real-time.ts';
import { callNode } from '../../src/features/hosts/port/node-service.ts';
import { connectTls, contextOf } from '../../src/features/hosts/tls/tls-connect.ts';
import { FrameSocket } from '../../src/core/transport/frame-socket.ts';
import {
  decodeHelloReply,
  encodeHello,
  PROTOCOL_VERSIONS,
} from '../../src/core/store/wire/index.ts';
import { PORT_SERVICES } from '../../src/features/hosts/port-services/index.ts';
import { ArchiverProcess } from '../support/archiver-process.ts';
import { IN_FLIGHT } from '../support/job-load.ts';
import { RotationDrill } from '../support/rotation-drill.ts';
import type { TempCluster } from '../support/temp-cluster.ts';
import { until, wallClockMs } from '../support/until.ts';

const drill = new RotationDrill('127.0.0.73');
const { db1 } = drill;
const scratch = drill.newDirectory();
const archive = scratch.path('archive');
const LONG = 300_000;
let db3: TempCluster, app: TempCluster, backup: TempCluster;
let ada: TempCluster, eve: TempCluster, sleeper: TempCluster;
let archiver: ArchiverProcess;
/** The ids of the first cluster and of its successors. */
const ids: string[] = [];
let beforeRevocation: string;
let oldObjects: Record<string, number>;

const credentialsOf = (client: TempCluster) => readCredentials(client.path('tls', 'client.pem'));
const clusterOf = (client: TempCluster) => credentialsOf(client).identity.clusterId;
const gatewayLog = () => readFileSync(app.path('logs', 'redis.log'), 'utf8');
const gatewayPid = () =>
  (JSON.parse(readFileSync(app.path('run', 'redis.json'), 'utf8')) as { osPid: number }).osPid;

function objectsIn(directory: string): Record<string, number> {
  const names = readdirSync(directory).filter((name) => /\.(?:log|snapshot)$/.test(name));
  return Object.fromEntries(names.map((name) => [name, statSync(join(directory, name)).mtimeMs]));
}

async function restore(host: TempCluster, ...words: string[]) {
  const printed = await host.ok('restore', ...words, '--json');
  return JSON.parse(printed) as { clusterId: string; keptClients: string[] };
}

async function restoreOnDb1(...source: string[]) {
  await db1.ok('stop');
  const target = ['--force', '--nodes', '1', '--listen', drill.addressOf(db1)];
  const kept = ['--keep-users', '--keep-authority', 'tls', '--replace-cluster', '--keep-clients'];
  const report = await restore(db1, ...source, '--from', 'data', ...target, ...kept);
  ids.push(report.clusterId);
  await db1.ok('start');
  return report;
}

/** Waits until the running archiver has stored a write of the latest cluster. */
async function expectArchived(key: string): Promise<void> {
  await db1.ok('put', key, 'yes');
  const place = join(archive, ids.at(-1)!);
  await until(
    async () => (await scratch.run(['export', place])).stdout.includes(key),
    () => `${key} in the archive:\n${archiver.output}`,
  );
}

/** What the node at db1's address grants to a caller with these credentials. */
async function rightsOf(credentials: Credentials) {
  const endpoint = parseTcpEndpoint(drill.addressOf(db1));
  const common = { endpoint, scheduler: realScheduler };
  const ask = (protocol: string, request: Uint8Array) =>
    callNode({ ...common, credentials, protocol, requestFor: () => request, timeoutMs: 60_000 });
  const call = async (protocol: string, request: Uint8Array) =>
    (await ask(protocol, request)) !== undefined;
  // An ordinary client would already reject the node, so this one sends its hello whatever answers.
  const greet = (role: 'client' | 'peer') =>
    new Promise<boolean>((resolve, reject) => {
      connectTls(
        common,
        { secureContext: contextOf(credentials) },
        {
          onFailed: reject,
          onSecure(socket) {
            const limits = { maxBodyBytes: 65_536, maxSendBufferBytes: 65_536 };
            const frames = new FrameSocket(socket, { ...limits, scheduler: realScheduler });
            frames.setHandlers({
              onFrame(_kind, body) {
                const reply = decodeHelloReply(body);
                resolve(reply.ok && reply.value.kind === 'accepted');
                frames.close({ kind: 'closedHere' });
              },
              onClose: () => resolve(false),
            });
            const versions = {
              lowestVersion: PROTOCOL_VERSIONS.lowest,
              highestVersion: PROTOCOL_VERSIONS.highest,
            };
            const from = role === 'peer' ? 2 : 0;
            frames.send(
              encodeHello({
                ...versions,
                clusterId: bytesOfHex(ids.at(-1)!),
                from,
                to: 1,
                role,
                configurationId: 0,
              }),
            );
          },
        },
      );
    });
  const authorityId = keyIdOf(readSavedAuthority(db1.directory).privateKey);
  const key = await ask(
    PORT_SERVICES.authorityKey.name,
    PORT_SERVICES.authorityKey.request.encode(authorityId),
  );
  const granted = {
    requests: await greet('client'),
    consensus: await greet('peer'),
    key:
      key !== undefined && PORT_SERVICES.authorityKey.response.decode(key.response) !== undefined,
    succession: await call(PORT_SERVICES.succession.name, new Uint8Array(0)),
    rotation: await call(PORT_SERVICES.renewal.name, renewalRequestCodec.encode({})),
    following: await call(
      PORT_SERVICES.successorRenewal.name,
      successorRequestCodec.encode({ clusterId: ids[0]! }),
    ),
  };
  return Object.entries(granted).flatMap(([right, isGranted]) => (isGranted ? right : []));
}

beforeAll(async () => {
  await drill.found();
  const db2 = await drill.addNode();
  db3 = await drill.addNode();
  [ada, eve, sleeper, backup] = [
    await drill.addClient('admin', 'ada'),
    await drill.addClient('admin', 'eve'),
    await drill.addClient('reader', 'sleeper'),
    await drill.addClient('admin', 'archive'),
  ];
  ids.push(clusterOf(ada));
  archiver = new ArchiverProcess(archive, ['--dir', backup.directory]);
  // A restore can keep the start of a job without its reply, and only the lock's end frees that job.
  app = await drill.startJobs({ hasLongLocks: false });
  await archiver.upToDate();
  beforeRevocation = new Date(wallClockMs()).toISOString();
  await archiver.passed(wallClockMs() + 1_000);
  await db1.ok('access', 'revoke', 'eve');
  await archiver.passed(wallClockMs());
  await db3.ok('crash', 'all');
  await drill.jobs.untilWorking();
  await db2.ok('crash', 'all');
}, LONG);

afterAll(async () => {
  await archiver.stop();
  await drill.dispose();
});

it(
  "attracts no client to a trial restore, even at a member's address",
  async () => {
    const trial = drill.newDirectory();
    const words = [
      'restore',
      archive,
      '--nodes',
      '1',
      '--listen',
      drill.addressOf(db3),
      '--keep-authority',
      db1.path('tls'),
    ];
    expect((await trial.json(...words, '--keep-clients')).error?.message).toMatch(
      /needs a restore that replaces/,
    );
    expect(readdirSync(trial.directory)).toEqual([]);
    await trial.ok(...words);
    await trial.ok('start');
    const declined = 'was not restored to replace';
    expect((await ada.json('authority', 'renew')).error?.message).toContain(declined);
    await until(() => gatewayLog().includes(declined), gatewayLog);
    await until(
      () => archiver.output.includes(declined),
      () => archiver.output,
    );
    expect([app, backup, ada].map(clusterOf)).toEqual([ids[0], ids[0], ids[0]]);
    await trial.ok('stop');
  },
  LONG,
);

it('keeps a credential revoked in a restore of an earlier moment', async () => {
  const kept = ['--keep-authority', db1.path('tls'), '--replace-cluster', '--keep-clients'];
  const report = await restore(drill.newDirectory(), archive, '--at', beforeRevocation, ...kept);
  expect(report.keptClients).toEqual(['ada', 'sleeper', 'archive', 'app']);
});

it(
  'lets the gateway and the archiver resume untouched, and closes the Redis connections',
  async () => {
    const osPid = gatewayPid();
    const idle = connect(app.path('run', 'redis.sock'))
      .on('error', () => undefined)
      .resume();
    const closed = once(idle, 'close');
    oldObjects = objectsIn(archive);
    const report = await restoreOnDb1(archive);
    expect(report.keptClients).toEqual(['ada', 'sleeper', 'archive', 'app']);
    await closed;
    await drill.jobs.untilWorking();
    await expectArchived('after-the-first-restore');
    expect([app, backup].map(clusterOf)).toEqual([ids[1], ids[1]]);
    expect(gatewayPid()).toBe(osPid);
    expect(objectsIn(archive)).toEqual(oldObjects);
  },
  LONG,
);

it(
  'lets an old certificate only renew itself, and a revoked one nothing',
  async () => {
    const old = credentialsOf(ada);
    expect(await rightsOf(old)).toEqual(['following']);
    expect(await rightsOf(credentialsOf(eve))).toEqual([]);
    expect((await eve.json('authority', 'renew')).error?.code).toBe('OMNIKV_NOT_ALLOWED');

    const oldFile = readFileSync(ada.path('config', 'cluster.toml'));
    expect(await ada.json('authority', 'renew')).toMatchObject({
      outcome: 'followed',
      clusterId: ids[1],
    });
    expect(await rightsOf(credentialsOf(ada))).toContain('requests');
    // A crash between the two files leaves the old id.
    writeFileSync(ada.path('config', 'cluster.toml'), oldFile);
    await ada.ok('authority', 'renew');
    expect(await ada.ok('get', 'after-the-first-restore')).toBe('yes');
  },
  LONG,
);

it(
  'makes a restore, a search, an export and an import choose the cluster of the archive',
  async () => {
    const copy = ['restore', archive, '--nodes', '1', '--dir', scratch.path('copy')];
    const readers = [
      copy,
      ['entries', archive, '--check'],
      ['export', archive],
      ['import', archive, '--dry-run'],
    ];
    for (const words of readers) {
      const { status, stderr } = await db1.run(words);
      expect(status, words[0]).toBe(64);
      for (const id of ids) expect(stderr, words[0]).toContain(id);
    }
    expect(existsSync(scratch.path('copy'))).toBe(false);
    const exported = (id: string) => scratch.ok('export', archive, '--cluster', id);
    expect(await exported(ids[0]!)).not.toContain('after-the-first-restore');
    expect(await exported(ids[1]!)).toContain('after-the-first-restore');
  },
  LONG,
);

it(
  "finds the archiver's place again after a restart",
  async () => {
    expect(await archiver.stop('SIGTERM')).toBe(0);
    archiver = new ArchiverProcess(archive, ['--dir', backup.directory]);
    await expectArchived('after-the-restart');
    const checked = await scratch.json('entries', archive, '--cluster', ids[1]!, '--check');
    expect(checked).toMatchObject({ problems: [], ranges: [expect.anything()] });
  },
  LONG,
);

it(
  'follows a second restore, from both authorities of an open rotation and from the first cluster',
  async () => {
    const firstCertificate = credentialsOf(app).pem().cert;
    await ada.ok('authority', 'rotate');
    await ada.ok('authority', 'renew');
    await until(() => credentialsOf(app).pem().cert !== firstCertificate, "the gateway's renewal");
    await restoreOnDb1(archive, '--cluster', ids[1]!);

    expect(await rightsOf(credentialsOf(ada))).toEqual(['following']);
    await sleeper.ok('authority', 'renew');
    expect(await sleeper.ok('get', 'after-the-restart')).toBe('yes');
    expect((await sleeper.json('put', 'a', '1')).error?.code).toBe('OMNIKV_NOT_ALLOWED');
    // A client with a URL and a read-only file prints the new one.
    cpSync(ada.path('tls', 'client.pem'), scratch.path('ada.pem'));
    const url = [
      '--url',
      `omnikv://${drill.addressOf(db1)}?credentials=${scratch.path('ada.pem')}`,
    ];
    writeFileSync(
      scratch.path('ada.pem'),
      await scratch.ok('authority', 'renew', '--print', ...url),
    );
    expect(await scratch.ok('get', 'after-the-restart', ...url)).toBe('yes');
    // An operator need not wait: a running gateway notices that its files have moved.
    await app.ok('authority', 'renew');
    await until(() => gatewayLog().includes(`"to":"${ids[2]}"`), gatewayLog);
    await drill.jobs.untilWorking();
    await expectArchived('after-the-second-restore');
    for (const place of [archive, join(archive, ids[1]!)])
      expect((await scratch.run(['entries', place])).stderr).toContain(ids[2]);
  },
  LONG,
);

it(
  'has lost no job or session, and repeated only jobs that ran during the two restores',
  async () => {
    await drill.jobs.check({ repeated: 2 * IN_FLIGHT });
  },
  LONG,
);
