/** A damaged node under `omnikv run --members`, with real processes (M23 to M27). */

import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { connect } from '../../../src/client.ts';
import { readProcessStat } from '../../../src/core/base/platform/linux/processes.ts';
import { DamagedHosts, HOSTS } from '../../support/damaged-hosts.ts';
import type { RunProcess } from '../../support/run-process.ts';
import { until } from '../../support/until.ts';

const hosts = new DamagedHosts();
const { root } = hosts;
const acknowledged: string[] = [];

beforeAll(() => hosts.form(), 120_000);
afterAll(() => hosts.dispose());

function ask(host: number, ...words: readonly string[]) {
  return root.run([...words, '--dir', hosts.directoryOf(host)]);
}

async function untilWaiting(node: RunProcess, reason: string): Promise<void> {
  await until(
    async () => (await node.readiness(503)).includes(reason),
    () => `${reason}:\n${node.stderr}`,
  );
}

/** `execve` keeps the process, which therefore remains the parent of the damaged node's gateway. */
function zombiesOf({ child }: RunProcess): number[] {
  const osPids = readdirSync('/proc').map(Number).filter(Number.isInteger);
  return osPids.filter((osPid) => {
    const stat = readProcessStat(osPid);
    return stat?.state === 'Z' && stat.parent === child.pid;
  });
}

async function expectAllWrites(host: number): Promise<void> {
  const { stdout } = await ask(host, 'scan');
  const keys = new Set(stdout.split('\n').map((line) => line.split('\t')[0]));
  expect(acknowledged.filter((key) => !keys.has(key))).toEqual([]);
}

async function underLoad(action: () => Promise<void>): Promise<void> {
  const kv = await connect({ dir: hosts.directoryOf(2), deadlineMs: 60_000 });
  const done = new AbortController();
  const write = async (): Promise<void> => {
    const key = `key${acknowledged.length}`;
    await kv.put(key, 'value');
    acknowledged.push(key);
  };
  await write();
  const load = (async () => {
    while (!done.signal.aborted) await write();
  })();
  try {
    await action();
  } finally {
    done.abort();
    await load.finally(() => kv.close());
  }
}

it('one damaged node returns under load with a new id, its settings and every write', async () => {
  const [redisPort] = await freePorts(1);
  const config = join(hosts.directoryOf(0), 'config');
  await underLoad(async () => {
    await hosts.stop(0);
    hosts.flip(0, 'log');
    writeFileSync(join(hosts.directoryOf(0), 'data', 'node1', 'former.pem'), '');
    const settings = readFileSync(join(config, 'node1.toml'), 'utf8')
      .replace(/^# zone = .*$/m, 'zone = "west"')
      .replace(/^\[http\]$/m, '$&\nlisten = "127.0.0.1:0"');
    writeFileSync(join(config, 'node1.toml'), settings);
    const node = hosts.start(0, ['--redis', `127.0.0.1:${redisPort}`, '--no-redis-tls']);
    await node.readiness(200);
  });
  const node = hosts.running.get(0)!;
  const { movedTo, ...ids } = await node.logged('replaced-itself');
  expect(ids).toMatchObject({ node: 4, replaces: 1 });
  expect((await node.logged('retiring-ends')).reason).toContain('keep the old hosts off');
  expect(readdirSync(join(String(movedTo), 'node1', 'log'))).not.toEqual([]);
  expect(readFileSync(join(config, 'node4.toml'), 'utf8')).toMatch(
    /^zone = "west"$.*^\[http\]$.*^listen = "127.0.0.1:0"$/ms,
  );
  const { text } = await node.fetch('/metrics');
  expect(text).toMatch(/^omnikv_members 3$.*^omnikv_self_replacement_timestamp_seconds [1-9]/ms);
  const { stdout, stderr } = await ask(1, 'status');
  expect(stdout + stderr).toContain('replaced a node with damaged data');
  await until(() => zombiesOf(node).length === 0, 'the first gateway to be reaped');
  await expectAllWrites(0);
});

it('a second damage within a day stops that node, and moves nothing', async () => {
  await hosts.stop(0);
  hosts.flip(0, 'log');
  const before = hosts.filesOf(0);
  const node = hosts.start(0);
  expect(await node.ended).toBe(65);
  expect(node.stderr).toContain('second damage within a day');
  expect(hosts.filesOf(0)).toEqual(before);
  hosts.flip(0, 'log');
  await hosts.start(0).readiness(200);
});

it('two damaged nodes, and then three, move no file and show no empty store', async () => {
  await hosts.stop(1, 2);
  for (const host of [1, 2]) hosts.flip(host, 'log');
  const before = [1, 2].map((host) => hosts.filesOf(host));
  const waiting = [1, 2].map((host) => hosts.start(host));
  for (const node of waiting) await untilWaiting(node, 'it reaches no quorum');
  expect((await waiting[0]!.fetch('/metrics')).text).toContain('\nomnikv_is_damaged 1\n');
  for (const host of [0, 1]) {
    const { status, stdout } = await ask(host, 'why');
    expect([status, stdout.replaceAll(/\s+/g, ' ')]).toEqual([
      69,
      expect.stringMatching(/The data of nodes? \d.* is damaged.* omnikv .*rescue /),
    ]);
  }

  await hosts.stop(0);
  hosts.flip(0, 'log');
  // Without its earlier copy, the first node of the list may replace itself again.
  const copy = readdirSync(hosts.directoryOf(0)).find((name) => name.includes('.old-'))!;
  rmSync(join(hosts.directoryOf(0), copy), { recursive: true });
  before.unshift(hosts.filesOf(0));
  const first = hosts.start(0);
  await untilWaiting(
    first,
    hosts.addresses
      .slice(1)
      .map((each) => `${each}: its data is damaged`)
      .join('; '),
  );
  for (const host of HOSTS) {
    const { status, stdout } = await ask(host, 'scan', '--timeout', '300ms');
    expect([status, stdout]).toEqual([69, '']);
  }
  expect(HOSTS.map((host) => hosts.filesOf(host))).toEqual(before);
});

it('a waiting node replaces itself once the files of a quorum are repaired', async () => {
  await hosts.stop(0, 2);
  for (const host of [0, 2]) {
    hosts.flip(host, 'log');
    hosts.start(host);
  }
  await hosts.allReady();
  await hosts.running.get(1)!.logged('replaced-itself');
  await expectAllWrites(1);
});

it('a restore into one waiting directory starts, and the other damaged node exits unchanged', async () => {
  expect((await ask(0, 'backup', root.path('state.omnikv'))).status).toBe(0);
  await hosts.stop(...HOSTS);
  for (const host of [0, 2]) hosts.flip(host, 'log');
  const before = hosts.filesOf(2);
  const [restored, other] = [hosts.start(0), hosts.start(2)];
  await Promise.all([restored, other].map((node) => node.logged('waiting')));
  const flags = ['--force', '--nodes', '1', '--listen', hosts.addresses[0]!];
  expect((await ask(0, 'restore', root.path('state.omnikv'), ...flags)).status).toBe(0);
  await restored.readiness(200);
  expect(await other.ended).toBe(65);
  expect(other.stderr).toContain('it belongs to another cluster');
  expect(hosts.filesOf(2)).toEqual(before);
  await expectAllWrites(0);
});

it('a retired node never asks to be replaced', async () => {
  const retiredFor = { clusterId: 'a'.repeat(32), address: hosts.addresses[0] };
  const path = join(hosts.dataOf(2), 'successors.json');
  writeFileSync(path, JSON.stringify({ retiredFor, ignored: [] }));
  const node = hosts.start(2);
  expect(await node.ended).toBe(78);
  expect([node.stderr.includes('data-damaged'), existsSync(path)]).toEqual([false, true]);
});
