/** A replaced node keeps its ports and its zone, on which firewalls, probes and placement depend. */

import { appendFileSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { changeMembers } from '../../../src/core/admin/index.ts';
import { findCluster, localProvisioner, manage } from '../../../src/core/cluster/index.ts';
import { filledIn, printedIn } from '../../support/printed-command.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';

const cluster = new TempCluster();
const [DB1, DB3] = [
  ['--dir', 'db1'],
  ['--dir', 'db3'],
];
let ports: readonly number[];

async function expectOnThirdHost(pid: number): Promise<void> {
  const { nodes } = await until(async () => {
    const status = await cluster.json('status', ...DB1);
    return status.status === 0 && JSON.stringify(status.nodes).includes(`:${ports[2]}"`) && status;
  }, 'three healthy nodes');
  expect((nodes as unknown[]).at(-1)).toMatchObject({
    pid,
    address: `127.0.0.1:${ports[2]}`,
    zone: 'z3',
  });
  expect(await cluster.ok('get', 'kept', ...DB3)).toBe('yes');
}

function expectHttpPort(pid: number): void {
  const file = readFileSync(cluster.path('db3', 'config', `node${pid}.toml`), 'utf8');
  expect(file).toContain(`\nlisten = "127.0.0.1:${ports[3]}"`);
}

beforeAll(async () => {
  ports = await freePorts(4);
  const http = ports[3];
  for (const at of [1, 2, 3]) {
    const flags = [
      '--listen',
      `127.0.0.1:${ports[at - 1]}`,
      '--zone',
      `z${at}`,
      '--dir',
      `db${at}`,
    ];
    if (at === 1) await cluster.ok('init', '--nodes', '1', ...flags);
    else
      await cluster.ok(
        'join',
        (await cluster.json('invite', 'node', ...DB1)).invitation as string,
        ...flags,
      );
    if (at === 3)
      appendFileSync(cluster.path('db3', 'config', 'node3.toml'), `listen = "127.0.0.1:${http}"\n`);
    await cluster.ok('start', '--dir', `db${at}`);
  }
  await cluster.ok('put', 'kept', 'yes', ...DB1);
});
afterAll(() => cluster.dispose());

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
    expect(printedIn(result, /join/).join(' ')).toMatch(new RegExp(`:${ports[2]} .*--zone z3`));
  const INVITATION = printedIn(invited, /join/)[1]!;
  await cluster.ok(...filledIn(printedIn(own, /join/), { INVITATION }));
  await cluster.ok('start', ...DB3);
  await expectOnThirdHost(6);
});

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
  const address = `127.0.0.95:${ports[0]}`;
  await single.ok('init', '--nodes', '1', '--listen', address);
  await single.ok('start');
  await single.ok('put', 'kept', 'yes');
  await replaceHalfway(single.directory, 1, 'after');
  await single.ok('member', 'replace', '1');
  await until(async () => (await single.ok('member', 'list')).includes(address), 'the old port');
  expect(await single.ok('get', 'kept')).toBe('yes');
});
