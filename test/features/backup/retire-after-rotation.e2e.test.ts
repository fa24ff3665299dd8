/** Old hosts return to a restored cluster whose authority is no longer theirs (N63, N64). */

import { cpSync, readFileSync, rmSync, statSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { parseTcpEndpoint } from '../../../src/core/base/endpoint.ts';
import {
  createKey,
  issueCertificate,
  parseCredentials,
  readSavedAuthority,
} from '../../../src/features/hosts/certificates/index.ts';
import { realScheduler } from '../../../src/core/base/platform/node/real-time.ts';
import { PORT_SERVICES } from '../../../src/features/hosts/port-services/index.ts';
import { callNode } from '../../../src/features/hosts/port/node-service.ts';
import type { TempCluster } from '../../support/temp-cluster.ts';
import { rotate, TwoHosts } from '../../support/two-hosts.ts';
import { until } from '../../support/until.ts';

const HOST = '127.0.0.142';

async function expectToRetire(host: TempCluster): Promise<void> {
  await host.run(['start', '--no-wait']);
  await until(
    async () => (await host.run(['status'])).stderr.includes('has retired'),
    'the node to retire',
  );
}

describe('after a restore and a rotation', () => {
  const hosts = new TwoHosts();
  const { db1, db2 } = hosts;
  const formerFile = db2.path('data', 'node1', 'former.pem');
  let [oldId, successorId, switchNotes] = ['', '', ''];
  beforeAll(async () => {
    await hosts.form(HOST);
    oldId = String((await db1.json('status')).clusterId);
    successorId = (await hosts.restoreSecond()).clusterId;
    switchNotes = await rotate(db2);
  }, 300_000);
  afterAll(() => hosts.dispose());

  /** Calls the successor as a release of 0.6.0 does, with a certificate of the retired authority. */
  async function answers(
    protocol: string,
    clusterId: string,
    request: Uint8Array,
  ): Promise<boolean> {
    const authority = readSavedAuthority(db1.directory);
    const { privateKey, publicKey } = createKey();
    const identity = { clusterId, role: 'node', pid: 1, serial: 0 } as const;
    const certificate = await issueCertificate(authority, { identity, publicKey });
    const answer = await callNode({
      endpoint: parseTcpEndpoint(hosts.addresses[1]!),
      credentials: parseCredentials(privateKey + certificate + authority.certificate, 'the test'),
      protocol,
      requestFor: () => request,
      scheduler: realScheduler,
      timeoutMs: 60_000,
    });
    return answer !== undefined;
  }

  it("the node keeps its own old key, and not the authority's", () => {
    expect(switchNotes).toContain(`${oldId} still stop when they reach node 1`);
    expect(readFileSync(formerFile, 'utf8')).not.toContain(
      readSavedAuthority(db1.directory).privateKey.trim(),
    );
    expect(statSync(formerFile).mode & 0o077).toBe(0);
  });

  it('the retired authority certifies only a node of the replaced cluster', async () => {
    const { name, request } = PORT_SERVICES.succession;
    const report = { clusterId: 'f'.repeat(32), address: hosts.addresses[1]!, ageMs: 0 };
    expect(await answers(name, oldId, request.encode(undefined))).toBe(true);
    expect(await answers(name, 'f'.repeat(32), request.encode(undefined))).toBe(false);
    expect(await answers(name, successorId, request.encode(report))).toBe(false);
  });

  it('an old node retires', async () => {
    await expectToRetire(db1);
  }, 180_000);

  it('an invitation that replaces the last node with an old certificate says what ends', async () => {
    const { stderr } = await db2.run(['invite', 'node', '--replace', '1']);
    expect(stderr).toContain(`without node 1, the nodes of the replaced cluster ${oldId}`);
  });

  it('both sides warn if the old node cannot retire', async () => {
    await db2.ok('stop');
    rmSync(formerFile);
    await db2.ok('start');
    rmSync(db1.path('data', 'node1', 'successors.json'));
    await db1.run(['start', '--no-wait']);
    await hosts.bothWarn();
  }, 180_000);

  it('a second restore says that the first cluster will not stop', async () => {
    const { notes } = await hosts.restoreSecond();
    expect(notes).toContain(`the earlier cluster ${oldId} will not stop by themselves`);
  }, 180_000);
});

it('an old node retires that had switched to the authority of an open rotation', async () => {
  const hosts = new TwoHosts();
  const { db1, db2 } = hosts;
  onTestFinished(() => hosts.dispose());
  await hosts.form(HOST);
  cpSync(db2.path('tls'), db2.path('saved'), { recursive: true });
  await db1.ok('authority', 'rotate');
  await db1.ok('authority', 'switch', '--yes');
  const { notes } = await hosts.restoreSecond('saved');
  expect(notes).toContain('unless they have finished the rotation that was open');
  await expectToRetire(db1);
}, 300_000);
