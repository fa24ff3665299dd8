/**
 * A node's disk is stolen, and the operator rotates the authority while BullMQ runs. The tests share
 * one cluster, and build on each other. test/long/authority.test.ts has the other drills.
 */

import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { bytesOfHex } from '../../../src/core/base/bytes.ts';
import { parseTcpEndpoint } from '../../../src/core/base/endpoint.ts';
import type { Credentials } from '../../../src/core/transport/credentials.ts';
import type { Identity } from '../../../src/core/base/identity.ts';
import {
  createKey,
  formatInvitation,
  invitationKey,
  issueCertificates,
  parseCredentials,
  parseInvitation,
  readCredentials,
  readSavedAuthority,
  renewalRequestCodec,
} from '../../../src/features/hosts/certificates/index.ts';
import { realScheduler } from '../../../src/core/base/platform/node/real-time.ts';
import { dial } from '../../../src/core/transport/dial.ts';
import type { FrameSocket } from '../../../src/core/transport/frame-socket.ts';
import { callNode } from '../../../src/features/hosts/port/node-service.ts';
import { PROTOCOL_VERSIONS } from '../../../src/core/store/wire/index.ts';
import { PORT_SERVICES } from '../../../src/features/hosts/port-services/index.ts';
import { RotationDrill, trustOf } from '../../support/rotation-drill.ts';
import type { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

const drill = new RotationDrill('127.0.0.71');
const { db1 } = drill;
const stolen = drill.newDirectory();
let db2: TempCluster, ada: TempCluster, app: TempCluster;
/** What the stolen directory allows: its node's certificate, and any that its key can sign. */
let forged: string[];
let earlierInvitation: string;

beforeAll(async () => {
  await drill.found();
  db2 = await drill.addNode();
  const db3 = await drill.addNode();
  ada = await drill.addClient('admin', 'ada');
  app = await drill.startJobs();
  await db3.ok('stop');
  cpSync(db3.directory, stolen.path('db3'), { recursive: true });
}, 300_000);
afterAll(() => drill.dispose());

/** The thief trusts the cluster's current authorities, which are public. */
function credentialsOf(pem: string): Credentials {
  return parseCredentials(
    pem + readSavedAuthority(stolen.path('db3')).certificate + trustOf(db1),
    'the stolen file',
  );
}

/** Resolves to the open connection, or to the reason of the rejection. */
function connect(node: TempCluster, credentials: Credentials, role: 'peer' | 'client') {
  const { identity } = credentials;
  const to = node === db1 ? 1 : 2;
  const hello = {
    lowestVersion: PROTOCOL_VERSIONS.lowest,
    highestVersion: PROTOCOL_VERSIONS.highest,
    clusterId: bytesOfHex(identity.clusterId),
    from: role === 'peer' && identity.role === 'node' ? identity.pid : 0,
    to,
    role,
    configurationId: 0,
  };
  const endpoint = parseTcpEndpoint(drill.addressOf(node));
  return new Promise<FrameSocket | string>((resolve) => {
    dial(
      { endpoint, credentials, hello, scheduler: realScheduler, timeoutMs: 60_000 },
      {
        onOpen(socket) {
          socket.setHandlers({ onFrame: () => undefined, onClose: () => undefined });
          resolve(socket);
        },
        onFailed: (failure) => resolve(failure.kind === 'rejected' ? failure.reason : failure.kind),
      },
    );
  });
}

it('says that a removed node keeps the key, and stays healthy', async () => {
  const removal = await ada.run(['member', 'remove', '3']);
  expect(removal.stderr).toContain("keeps the authority's key");
  await until(async () => {
    const { status, stdout, stderr } = await db1.run(['status']);
    return status === 0 && `${stdout}${stderr}`.includes("former node 3 had the authority's key");
  }, 'a healthy status with the warning');
  const admin = readCredentials(ada.path('tls', 'client.pem')).identity;
  const { clusterId } = admin;
  const identities: Identity[] = [admin, { clusterId, role: 'node', pid: 9, serial: 0 }];
  const { privateKey, publicKey } = createKey();
  const requests = identities.map((identity) => ({ identity, publicKey }));
  const certificates = await issueCertificates(readSavedAuthority(stolen.path('db3')), requests);
  forged = [
    ...certificates.map((certificate) => privateKey + certificate),
    readFileSync(stolen.path('db3', 'data', 'node3', 'node.pem'), 'utf8'),
  ];
});

it('takes the steps only in their order', async () => {
  for (const step of ['switch', 'finish']) {
    const { error } = await ada.json('authority', step);
    expect(error).toMatchObject({
      code: 'OMNIKV_ROTATION_PENDING',
      message: 'no rotation is open',
    });
  }
  expect(await ada.json('authority', 'renew')).toMatchObject({ outcome: 'unchanged' });
  expect((await app.json('authority', 'rotate')).error?.code).toBe('OMNIKV_NOT_ALLOWED');
});

it('rotates with four commands, and closes the connections of the old authority', async () => {
  const oldTrust = trustOf(db1);
  earlierInvitation = await drill.invite('admin', 'eve');
  const open = await Promise.all(
    forged.slice(0, 2).map((pem) => connect(db2, credentialsOf(pem), 'client')),
  );
  expect(open.map((socket) => typeof socket)).toEqual(['object', 'object']);

  await ada.ok('authority', 'rotate');
  const bundle = trustOf(db2);
  expect(await drill.verifiesGateway(bundle)).toBe(true);
  const early = await ada.json('authority', 'switch', '--yes', '--timeout', '1s');
  expect(early.error?.message).toMatch(/nothing was switched; .* not renewed: .*ada/);
  expect(await ada.json('authority', 'renew')).toMatchObject({ outcome: 'renewed' });
  expect((await ada.json('authority', 'switch')).error?.code).toBe('OMNIKV_USAGE');
  await ada.ok('authority', 'switch', '--yes');
  expect(await drill.verifiesGateway(bundle)).toBe(true);
  expect(await drill.verifiesGateway(oldTrust)).toBe(false);
  await drill.jobs.untilWorking();
  expect(await ada.json('authority', 'finish')).toMatchObject({
    phase: 'finished',
    revoked: [],
    formerKeyHolders: [],
  });

  await until(() => open.every((socket) => (socket as FrameSocket).isClosed), 'the connections');
  const oldKey = readSavedAuthority(stolen.path('db3')).privateKey;
  for (const node of [db1, db2]) {
    expect(readdirSync(node.path('tls')).toSorted()).toEqual(['ca.key', 'ca.pem', 'phase.json']);
    expect(readFileSync(node.path('tls', 'ca.key'), 'utf8')).not.toBe(oldKey);
    expect(trustOf(node)).not.toContain(oldTrust);
  }
  await drill.jobs.check({ failed: 0 });
});

it('gives a complete copy of the former node nothing, as a node or as a client', async () => {
  const { phase } = JSON.parse(readFileSync(db1.path('tls', 'phase.json'), 'utf8')) as {
    phase: { current: { id: string } };
  };
  const calls = [
    [PORT_SERVICES.authorityKey.name, PORT_SERVICES.authorityKey.request.encode(phase.current.id)],
    [PORT_SERVICES.renewal.name, renewalRequestCodec.encode({})],
  ] as const;
  for (const node of [db1, db2]) {
    for (const credentials of forged.map(credentialsOf)) {
      expect(await connect(node, credentials, 'client')).toBe('certificate');
      expect(await connect(node, credentials, 'peer')).toBe('certificate');
      for (const [protocol, request] of calls) {
        const endpoint = parseTcpEndpoint(drill.addressOf(node));
        const call = { endpoint, credentials, protocol, requestFor: () => request };
        expect(await callNode({ ...call, scheduler: realScheduler, timeoutMs: 60_000 })).toBe(
          undefined,
        );
      }
    }
  }
  const token = parseInvitation(await drill.invite('admin', 'bob'));
  const key = invitationKey(readSavedAuthority(stolen.path('db3')), token.id);
  for (const invitation of [earlierInvitation, formatInvitation({ ...token, key })]) {
    const { error } = await stolen.json('join', invitation, '--dir', 'thief');
    expect(error?.code).toBe('OMNIKV_INVITATION_REJECTED');
  }
});

it('lets a second renewal, and a gateway by itself, drop the old authority', async () => {
  const trusted = (client: TempCluster) =>
    readCredentials(client.path('tls', 'client.pem')).pem().ca;
  expect(await ada.json('authority', 'renew')).toMatchObject({ outcome: 'trustUpdated' });
  expect(trusted(ada)).toEqual([trustOf(db1)]);
  await until(() => trusted(app).length === 1, "the gateway's renewal");
});

it('rejects the retired authority in a restore, and in a restore of that restore', async () => {
  await ada.ok('backup', stolen.path('state.omnikv'));
  const restore = (source: readonly string[], saved: string, name: string) =>
    stolen.run(['restore', ...source, '--nodes', '1', '--keep-authority', saved, '--dir', name]);
  expect(await restore(['state.omnikv'], db1.path('tls'), 'right')).toMatchObject({
    status: 0,
    stderr: expect.not.stringContaining('kept authority') as string,
  });
  for (const source of [['state.omnikv'], ['--from', 'right/data/node1']]) {
    const { stderr } = await restore(source, 'db3', 'wrong');
    expect(stderr).toMatch(/^OMNIKV_NO_CREDENTIALS .* which a rotation has retired/m);
  }
  expect(readdirSync(stolen.directory)).not.toContain('wrong');
});
