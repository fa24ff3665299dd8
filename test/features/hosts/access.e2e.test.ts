/**
 * Invitations, joining, rights and removal through the built product. Each "host" is a directory of
 * its own with a port on loopback. The tests share one cluster, and build on each other.
 */

import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { afterAll, describe, expect, it } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { PATIENT } from '../../support/patient-timeout.ts';
import { parseInvitation } from '../../../src/features/hosts/certificates/index.ts';
import { readAddressesFile } from '../../../src/core/config/addresses-file.ts';
import { nodeFileSystem } from '../../../src/core/base/platform/node/node-file-system.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

/** No other test uses this loopback address, so none can take a port between two steps. */
const HOST = '127.0.0.44';

const ports = [...(await freePorts(9))];
const hosts: TempCluster[] = [];
const invitations: string[] = [];

function newHost(): TempCluster {
  hosts.push(new TempCluster());
  return hosts.at(-1)!;
}

const [db1, db2, db3] = [newHost(), newHost(), newHost()];
const ADDRESSES = db1.path('data', 'node1', 'addresses.json');
const nextAddress = (): string => `${HOST}:${ports.pop()}`;

afterAll(async () => {
  await Promise.all(hosts.map((host) => host.dispose()));
});

async function invite(...words: readonly string[]) {
  const { invitation, id } = await db1.json('invite', ...words);
  invitations.push(String(invitation));
  return { text: String(invitation), id: String(id) };
}

async function joinAsNode(host: TempCluster, ...flags: readonly string[]): Promise<void> {
  const { text } = await invite('node', ...flags);
  await host.ok('join', text, '--listen', nextAddress());
}

/** Waits until node 1 lists exactly these nodes, all of them as members. */
async function expectRoster(pids: readonly number[]): Promise<void> {
  await until(() => {
    const nodes = readAddressesFile(nodeFileSystem, ADDRESSES)?.nodes ?? [];
    return (
      nodes.map(({ pid, standing }) => (standing === 'member' ? pid : '?')).join() === pids.join()
    );
  }, `the members ${pids.join()}`);
}

function filesIn(host: TempCluster, directory: string): readonly string[] {
  if (!existsSync(host.path(directory))) return [];
  const names = readdirSync(host.path(directory), { recursive: true, encoding: 'utf8' });
  return names
    .map((name) => host.path(directory, name))
    .filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile());
}

/** Waits until any node has logged the text. */
function logged(text: string): Promise<true> {
  const logs = () => hosts.flatMap((host) => filesIn(host, 'logs'));
  return until(() => logs().some((path) => readFileSync(path, 'utf8').includes(text)), text);
}

it('grows from one host to three, and start returns once the new node votes', async () => {
  await db1.ok('init', '--nodes', '1', '--listen', nextAddress());
  await db1.ok('start');
  await db1.ok('put', 'bank/pin', '1234');
  for (const [host, members] of [
    [db2, [1, 2]],
    [db3, [1, 2, 3]],
  ] as const) {
    await joinAsNode(host);
    await host.ok('start');
    expect(await host.json('member', 'list', ...PATIENT)).toMatchObject({ members });
    expect(await host.ok('get', 'bank/pin')).toBe('1234');
  }
});

describe('an invitation', () => {
  const stranger = newHost();

  it('is rejected on both ends if it is used, expired or revoked, and leaves no file', async () => {
    const expired = await invite('reader', 'late', '--for', '1ms');
    const revoked = await invite('reader', 'unwanted');
    await db2.ok('access', 'revoke', revoked.id);
    const cases = [
      [[invitations[0]!, '--listen', `${HOST}:1`], 'the invitation was already used'],
      [[expired.text], 'the invitation has expired'],
      [[revoked.text], 'the invitation was revoked'],
    ] as const;
    for (const [words, message] of cases) {
      expect(await stranger.json('join', ...words)).toMatchObject({
        status: 77,
        error: {
          code: 'OMNIKV_INVITATION_REJECTED',
          message: expect.stringContaining(message) as string,
        },
      });
      await logged(message);
    }
    expect(readdirSync(stranger.directory)).toEqual([]);
  });

  it('is useless without its key, and is not used up in a directory that holds a cluster', async () => {
    const { text } = await invite('admin', 'ada');
    const forged = text.slice(0, -4) + (text.endsWith('AAAA') ? 'BBBB' : 'AAAA');
    expect((await stranger.json('join', forged)).status).toBe(77);
    expect((await stranger.json('join', text.slice(0, -1))).status).toBe(64);
    expect((await db2.json('join', text)).status).toBe(73);
    const rivals = await Promise.all([newHost(), newHost()].map((host) => host.json('join', text)));
    expect(rivals.map(({ status }) => status).sort()).toEqual([0, 77]);
  });
});

it('confines a writer to its prefix, and rejects it on both ends once it is revoked', async () => {
  const shop = newHost();
  writeFileSync(shop.path('token'), (await invite('writer', 'shop', '--prefix', 'shop/')).text);
  await shop.ok('join', '--token-file', 'token');
  await shop.ok('put', 'shop/a', '1');
  expect(await shop.ok('scan', 'shop/')).toContain('shop/a');
  for (const words of [
    ['get', 'bank/pin'],
    ['scan'],
    ['backup', 'all.omnikv'],
    ['verify'],
    ['invite', 'admin', 'me'],
  ]) {
    expect((await shop.json(...words)).status, words.join(' ')).toBe(77);
  }
  const DIGEST = /"digest":"/;
  expect(await shop.okOnce('status', '--json', ...PATIENT)).not.toMatch(DIGEST);
  await until(
    async () => DIGEST.test(await db3.okOnce('status', '--json', ...PATIENT)),
    'a digest',
  );
  expect((await db3.json('access', 'list')).credentials).toMatchObject([
    { name: 'ada', role: 'admin', prefix: null, prefixes: [] },
    { name: 'shop', role: 'writer', prefix: 'shop/', prefixes: ['shop/'] },
  ]);
  await db3.ok('access', 'revoke', 'shop');
  const { error } = await until(async () => {
    const answer = await shop.json('get', 'shop/a');
    expect(answer.status).toBe(77);
    return answer.error?.message.includes('rejects') === true && answer;
  }, 'a rejected handshake');
  expect(error?.message).toContain('writer shop: its access was revoked');
  await logged('rejects writer shop');
  await shop.ok('join', (await invite('reader', 'shop')).text, '--force');
  expect(await shop.ok('get', 'shop/a')).toBe('1');
});

describe('a replacement', () => {
  const [early, late] = [newHost(), newHost()];

  it('locks out the old node, which exits with 78 and cannot rejoin', async () => {
    await joinAsNode(early);
    await joinAsNode(late, '--replace', '3');
    await late.ok('start');
    await expectRoster([1, 2, 5]);
    await until(() => db3.livingProcesses().length === 0, 'node 3 exits');
    await logged('rejects node 3: it was removed');
    expect(existsSync(db3.path('tls/ca.key'))).toBe(false);
    const { status, stderr } = await db3.run(['run'], { process: 'own' });
    expect([status, stderr]).toEqual([78, expect.stringContaining('OMNIKV_NODE_REMOVED')]);
  });

  it('does not strand a node that joined earlier and starts later', async () => {
    await early.ok('start');
    await expectRoster([1, 2, 5, 6]);
  });
});

it('follows a node to a new address', async () => {
  const address = nextAddress();
  const config = db2.path('config', 'node2.toml');
  await db2.ok('stop');
  writeFileSync(
    config,
    readFileSync(config, 'utf8').replace(/^listen = .*$/m, `listen = "${address}"`),
  );
  await db2.ok('start');
  await until(() => readFileSync(ADDRESSES, 'utf8').includes(address), 'node 1 knows the address');
});

it('takes the id of a node that member add creates from the same counter', async () => {
  await joinAsNode(db3);
  await db1.ok('member', 'remove', '7');
  await expectRoster([1, 2, 5, 6]);
  expect(await db1.json('member', 'add')).toMatchObject({ added: [8] });
});

it('keeps keys out of the replicated log, the log files and a backup', async () => {
  await db1.ok('backup', 'state.omnikv');
  const secrets = invitations.flatMap((text) => [
    Buffer.from(text.slice(-16)),
    Buffer.from(parseInvitation(text).key),
  ]);
  secrets.push(Buffer.from('PRIVATE KEY'));
  const paths = [db1, db2].flatMap((host) => [...filesIn(host, 'logs'), ...filesIn(host, 'data')]);
  const shared = paths.filter((path) => /\/(log|logs|snap)\/[^/]+(?<!\.tmp)$/.test(path));
  expect(shared.length).toBeGreaterThan(3);
  for (const path of [...shared, db1.path('state.omnikv')]) {
    const bytes = readFileSync(path);
    expect(
      secrets.filter((secret) => bytes.includes(secret)),
      path,
    ).toEqual([]);
  }
});

it('restores into a cluster with a new authority and no credentials', async () => {
  const rescued = newHost();
  await rescued.ok('restore', db1.path('state.omnikv'), '--nodes', '1', '--listen', nextAddress());
  await rescued.ok('start');
  expect(await rescued.json('access', 'list')).toMatchObject({
    credentials: [],
    invitations: [],
  });
  const keys = [db1, rescued].map((host) => readFileSync(host.path('tls', 'ca.key'), 'utf8'));
  expect(keys[0]).not.toBe(keys[1]);
  const { invitation } = await rescued.json('invite', 'node');
  await db3.ok('join', String(invitation), '--force', '--listen', nextAddress());
  await db3.ok('start');
  expect(await db3.ok('get', 'bank/pin')).toBe('1234');
});
