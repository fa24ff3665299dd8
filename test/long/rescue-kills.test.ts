/** A rescue, or the node beside it, is killed at every step. Two of five members survive. */

import { existsSync, readdirSync } from 'node:fs';
import { afterAll, expect, it, vi } from 'vitest';

import { freePorts } from '../../bench/ports.ts';
import { RUN_JS } from '../support/cli.ts';
import {
  clusterIdOf,
  rescueQuickly,
  rescueUntil,
  startHosts,
  Watched,
} from '../support/rescue-hosts.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { pace, until } from '../support/until.ts';

const IP = '127.0.0.92';
const hosts = Array.from({ length: 5 }, () => new TempCluster());
const [db1, db2, db3] = hosts as [TempCluster, TempCluster, TempCluster];
const HTTP = `${IP}:${(await freePorts(1))[0]}`;
let oldId: string;
let node: Watched | undefined;

// A test starts many processes, and a rescue waits for 30 s of silence.
vi.setConfig({ testTimeout: 400_000 });

afterAll(async () => {
  await node?.kill();
  await Promise.all(hosts.map((host) => host.dispose()));
});

/** Stands in for a supervisor, which starts the node again after a test has killed it. */
function supervise(): Watched {
  if (node?.isOver !== false) node = new Watched(db1, [RUN_JS, 'run', '--http', HTTP]);
  return node;
}

async function health(path: string): Promise<string> {
  supervise();
  await pace();
  const response = await fetch(`http://${HTTP}/${path}`).catch(() => undefined);
  return `${response?.status} ${await response?.text().catch(() => '')}`;
}

async function isRunning(host: TempCluster, pid: number): Promise<boolean> {
  await pace();
  return (await host.run(['metrics', String(pid), '--timeout', '3s'])).status === 0;
}

async function untilNodeAnswers(): Promise<void> {
  const answers = async () => {
    supervise();
    return await isRunning(db1, 1);
  };
  await until(answers, () => `the node of db1:\n${node?.output}`);
}

const agreementOf = (host: TempCluster) => host.path('data', 'node2', 'rescuer');

it('names the one survivor on which the rescue belongs', async () => {
  await startHosts(hosts, IP);
  oldId = clusterIdOf(db1);
  // Node 2 stops first, and each of the three that are left has the write, so node 1 has the newer log.
  for (const host of [db2, ...hosts.slice(4)]) await host.ok('stop');
  await db1.ok('put', 'later', 'value');
  for (const host of hosts.slice(2, 4)) await host.ok('crash', 'all');
  await db1.ok('stop');
  await untilNodeAnswers();
  expect(await rescueQuickly(db2)).toMatch(/^OMNIKV_NOT_RESCUED: .*node 1 .* has survived too/);
  await db2.ok('start', '--no-wait');
  await until(() => isRunning(db2, 2), 'node 2');
});

it.each(['confirm', 'stopping', 'reading', 'writing'])(
  'the old node runs again if the command is killed at the step %s',
  async (step) => {
    const rescue = await rescueUntil(db1, step);
    expect(rescue.output).toMatch(/reached\n$/);
    await rescue.kill();
    await untilNodeAnswers();
    await until(() => !existsSync(agreementOf(db2)), 'node 2 to forget its agreement');
    expect(clusterIdOf(db1)).toBe(oldId);
  },
);

it('a killed node waits for the command, and a member that returns ends the rescue', async () => {
  const rescue = await rescueUntil(db1, 'writing');
  expect(rescue.output).toMatch(/reached\n$/);
  await node!.kill();
  await until(
    async () => (await health('readyz')).includes('rescue is at work'),
    () => `the wait:\n${node?.output}`,
  );
  expect(await health('livez')).toMatch(/^200/);
  expect(await rescueQuickly(db2)).toMatch(/has agreed to a rescue on the host of node 1/);
  await db3.ok('start', '--no-wait');
  await until(() => isRunning(db3, 3), 'node 3');
  expect(await rescue.finish()).toMatch(/^OMNIKV_NOT_RESCUED: nothing was changed/);
  await untilNodeAnswers();
  expect(clusterIdOf(db1)).toBe(oldId);
  // The three are a quorum, and node 2 leaves it first again.
  await db1.ok('leader', 'move', '1');
  await db2.ok('stop');
  await db3.ok('crash', 'all');
});

it('a committed rescue completes although it is killed at each rename', async () => {
  await db2.ok('start', '--no-wait');
  await until(() => isRunning(db2, 2), 'node 2');
  const first = await rescueUntil(db1, 'rename 1');
  expect(first.output).toMatch(/committed.json\nreached\n$/);
  await node!.kill();
  await first.kill();
  // A repetition skips the three moves once they are done, and writes the four files again.
  for (const count of [1, 1, 1, 2, 3, 4, 4]) {
    const rescue = await rescueUntil(db1, `rename ${count}`);
    expect(rescue.output).toMatch(/reached\n$/);
    await rescue.kill();
  }
  await until(async () => (await health('readyz')).startsWith('200'), 'the new node');
  expect(clusterIdOf(db1)).not.toBe(oldId);
  expect(await db1.ok('get', 'later')).toBe('value');
  expect(readdirSync(db1.path('data'))).toEqual(['node1']);
  const aside = readdirSync(db1.directory).filter((name) => name.startsWith('data.old-'));
  expect(await db1.ok('export', '--from', aside.join())).toContain('"later"');
  await until(() => db2.livingProcesses().length === 0, 'the other survivor to retire');
  expect((await db2.json('start')).error?.code).toBe('OMNIKV_CLUSTER_REPLACED');
});
