/**
 * Three directories with loopback addresses of their own. Commands take the names of these hosts, and a
 * replaced node keeps its ports and its zone, on which firewalls, probes and placement depend. The tests
 * build on each other.
 */

import { appendFileSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { changeMembers } from '../../../src/core/admin/index.ts';
import { findCluster, localProvisioner, manage } from '../../../src/core/cluster/index.ts';
import { filledIn, printedIn } from '../../support/printed-command.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { DEADLINE_MS, until } from '../../support/until.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';

/** No other test uses these loopback addresses, so none can take a port between two steps. */
const NAMES = ['127.0.0.231', '127.0.0.232', '127.0.0.233'] as const;
const [ONE, TWO, THREE] = NAMES;
const [port, thirdPort, httpPort] = await freePorts(3);
const cluster = new TempCluster();
const DB1 = ['--dir', 'db1'];
const DB2 = ['--dir', 'db2'];
const DB3 = ['--dir', 'db3'];

const onFirst = (line: string) => cluster.run([...line.split(' '), ...DB1]);

async function join(address: string, ...flags: readonly string[]) {
  const { invitation } = await cluster.json('invite', 'node', ...DB1);
  return await cluster.run(['join', String(invitation), '--listen', address, ...flags]);
}

async function expectOnThirdHost(pid: number): Promise<void> {
  const { nodes } = await until(async () => {
    const status = await cluster.json('status', ...DB1);
    return (
      status.status === 0 &&
      JSON.stringify(status.nodes).includes(`${THREE}:${thirdPort}"`) &&
      status
    );
  }, 'three healthy nodes');
  expect((nodes as unknown[]).at(-1)).toMatchObject({
    pid,
    address: `${THREE}:${thirdPort}`,
    zone: 'z3',
  });
  expect(await cluster.ok('get', 'kept', ...DB3)).toBe('yes');
}

function expectHttpPort(pid: number): void {
  const file = readFileSync(cluster.path('db3', 'config', `node${pid}.toml`), 'utf8');
  expect(file).toContain(`\nlisten = "127.0.0.1:${httpPort}"`);
}

/** Replaces a running node, and ends as a killed command would, around the change of the ports. */
async function replaceHalfway(directory: string, old: number, when: string): Promise<void> {
  const managed = manage(findCluster({ features: CLUSTER_FEATURES, directory }));
  const provisioner = localProvisioner(managed);
  const takePorts = async (pid: number, from: number) => {
    if (when === 'after') await provisioner.takePorts(pid, from);
    throw new Error('killed');
  };
  const change = { addedCount: 1, removed: [old], timeoutMs: 90_000 };
  await expect(changeMembers(managed, { ...provisioner, takePorts }, change)).rejects.toThrow(
    'killed',
  );
}

beforeAll(async () => {
  await cluster.ok('init', '--nodes', '1', '--listen', `${ONE}:${port}`, '--zone', 'z1', ...DB1);
  await cluster.ok('start', ONE, ...DB1);
  for (const at of [2, 3]) {
    const address = at === 2 ? `${TWO}:${port}` : `${THREE}:${thirdPort}`;
    const { status, stderr } = await join(address, '--zone', `z${at}`, '--dir', `db${at}`);
    expect([status, stderr]).toEqual([0, expect.not.stringContaining('another member')]);
    if (at === 3)
      appendFileSync(cluster.path('db3/config/node3.toml'), `listen = "127.0.0.1:${httpPort}"\n`);
    await cluster.ok('start', '--dir', `db${at}`);
  }
  await cluster.ok('put', 'kept', 'yes', ...DB1);
});
afterAll(() => cluster.dispose());

it('status shows names that arguments and flags accept', async () => {
  await cluster.ok('wait', '--for', `node=${THREE}:up`, ...DB1);
  const { stdout } = await onFirst('status');
  expect([...stdout.matchAll(/^. \d +(\S+)/gm)].map(([, name]) => name)).toEqual(NAMES);
  expect(await cluster.json('metrics', TWO, ...DB1)).toMatchObject({ node: 2 });
  expect(await cluster.json('leader', 'move', TWO, ...DB1)).toMatchObject({ ok: true, leader: 2 });
  await cluster.ok('put', 'key', '5', '--node', THREE, ...DB1);
  expect(await cluster.ok('get', 'key', '--node', THREE, ...DB1)).toBe('5');
  const invited = await onFirst(`invite node --replace ${THREE}`);
  expect(invited.stderr).toContain(`node 3 (${THREE}) leaves when the new node enters`);
  expect((await cluster.run(['destroy', ...DB3])).stderr).toContain(`would stop node 3 (${THREE})`);
});

it.each([
  'member remove db9',
  'member abandon db9',
  'invite node --replace db9',
  'get key --node db9',
  'wait --for node=db9:up',
  'crash db9',
  'run db9',
])('%s is rejected with the list of nodes', async (line) => {
  const { status, stderr } = await onFirst(line);
  expect(status).toBe(64);
  expect(stderr).toContain('OMNIKV_UNKNOWN_NODE');
  expect(stderr.replaceAll(/\s+/g, ' ')).toContain(`2 at ${TWO}:${port}`);
});

describe('a replaced node keeps its ports and its zone', () => {
  it('after member replace of a dead node', async () => {
    await cluster.ok('crash', '3', ...DB3);
    await cluster.ok('member', 'replace', '3', ...DB3);
    await expectOnThirdHost(4);
    expectHttpPort(4);
  });

  it('after member replace of a running node', async () => {
    await cluster.ok('member', 'replace', '4', ...DB3);
    await expectOnThirdHost(5);
    expectHttpPort(5);
  });

  it('in every join that is printed for a host without data', async () => {
    await cluster.ok('crash', '5', ...DB3);
    rmSync(cluster.path('db3', 'data', 'node5'), { recursive: true });
    const own = await cluster.run(['start', ...DB3]);
    const invited = await cluster.run([...printedIn(own, /invite/), ...DB1]);
    const why = await until(async () => {
      const result = await cluster.run(['why', ...DB1]);
      return result.stdout.includes('omnikv join') && result;
    }, 'the steps for a lost host');
    for (const result of [own, invited, why])
      expect(printedIn(result, /join/).join(' ')).toMatch(new RegExp(`:${thirdPort} .*--zone z3`));
    const INVITATION = printedIn(invited, /join/)[1]!;
    await cluster.ok(...filledIn(printedIn(own, /join/), { INVITATION }));
    await cluster.ok('start', ...DB3);
    await expectOnThirdHost(6);
  });

  it.each([
    ['before', 6],
    ['after', 7],
  ])('if member replace is repeated after a kill %s it stopped the new node', async (when, old) => {
    await replaceHalfway(cluster.path('db3'), old, when);
    const { stdout, stderr } = await cluster.run(['status', ...DB3]);
    expect(stdout + stderr).toContain(`member replace ${old}`);
    expect(stdout + stderr).not.toContain('member remove');
    await cluster.ok('member', 'replace', String(old), ...DB3);
    await expectOnThirdHost(old + 1);
    expect(existsSync(cluster.path('db3', 'data', `node${old + 1}`, 'replaces'))).toBe(false);
  });

  it('if the stopped new node is the only member', async () => {
    const single = new TempCluster();
    onTestFinished(() => single.dispose());
    const address = `127.0.0.95:${port}`;
    await single.ok('init', '--nodes', '1', '--listen', address);
    await single.ok('start');
    await single.ok('put', 'kept', 'yes');
    await replaceHalfway(single.directory, 1, 'after');
    await single.ok('member', 'replace', '1');
    await until(async () => (await single.ok('member', 'list')).includes(address), 'the old port');
    expect(await single.ok('get', 'kept')).toBe('yes');
  });
});

it('a removal names its host, and says which dead node it waits for', async () => {
  await cluster.ok('crash', THREE, ...DB3);
  const reason = `waiting, because the change would leave no quorum: node 8 (${THREE}) is unreachable`;
  // The reason appears after two seconds of waiting, which begin late on a busy machine.
  let seconds = 2;
  const needed = await until(async () => {
    const result = await onFirst(`member remove ${TWO} --timeout ${(seconds *= 2)}s`);
    expect(result.status).not.toBe(0);
    return result.stderr.includes(reason) && result;
  }, reason);
  expect(needed.stderr).toContain(`removing node 2 (${TWO})`);
  expect(needed.status).toBe(124);
  const environment = { SUDO_USER: 'ada' };
  const removal = await cluster.run(['member', 'remove', THREE, ...DB1], { environment });
  expect(removal.stdout).toContain(`node 8 (${THREE}) is out`);
});

it('the audit log says who has removed which host, and that the other removal did not happen', async () => {
  const lines = () =>
    [1, 2]
      .map((pid) => readFileSync(cluster.path(`db${pid}/logs/node${pid}.log`), 'utf8'))
      .flatMap((text) => text.split('\n').slice(0, -1))
      .map(
        (line) =>
          JSON.parse(line) as {
            action?: string;
            outcome?: string;
            details?: { removed: number[] };
          },
      );
  const removals = (pid: number, action: string) =>
    lines().filter((line) => line.action === action && line.details?.removed.includes(pid));
  const done = (pid: number) =>
    removals(pid, 'reconfigure').filter(({ outcome }) => outcome === 'done');
  const details = { removed: [8], removedAddresses: [`${THREE}:${thirdPort}`] };
  // A node writes its log in the background.
  await expect
    .poll(() => [done(8), removals(8, 'membersChanged').at(-1)], { timeout: DEADLINE_MS })
    .toMatchObject([[{ claimedLogin: 'ada', details }], { details }]);
  expect(done(2)).toEqual([]);
  expect(removals(2, 'reconfigure')[0]).toMatchObject({
    outcome: 'rejected',
    details: { removed: [2] },
  });
});

it("join names an address that a member has, and recover says that it starts only its host's nodes", async () => {
  expect((await join(`${ONE}:${port}`, '--dir', 'wrong')).stderr).toMatch(
    /another member already has[^]*node9\.toml/,
  );
  const { status, stderr } = await join(`${ONE}:${thirdPort}`, '--dir', 'beside');
  expect([status, stderr]).toEqual([0, expect.not.stringContaining('another member')]);
  await cluster.ok('crash', '1', ...DB1);
  expect((await cluster.run(['recover', ...DB2])).stderr).toContain('no node of this host is down');
});
