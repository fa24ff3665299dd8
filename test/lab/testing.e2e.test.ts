/**
 * `omnikv/testing` as a test uses it: faults under load, verification, and cleanup however the test
 * ends.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';

import type { Kv } from '../../src/client.ts';
import { Client } from '../../src/core/client/client.ts';
import { parseHistory } from '../../src/lab/checker/index.ts';
import { discardCluster, findCluster } from '../../src/core/cluster/index.ts';
import { OmnikvError } from '../../src/core/base/errors.ts';
import {
  startCluster,
  type StartClusterOptions,
  type TestCluster,
} from '../../src/lab/testing/index.ts';
import { cliEnvironment, runCli } from '../support/cli.ts';
import { sweep } from '../support/sweep.ts';
import { until } from '../support/until.ts';
import { connectToCluster } from '../support/handle.ts';
import { CLUSTER_FEATURES } from '../../src/features/cluster.ts';

const UNCLOSED = fileURLToPath(new URL('../support/unclosed-cluster.js', import.meta.url));

const made: string[] = [];

/** Removed at the end even if the test that made it has failed. */
async function start(options?: StartClusterOptions): Promise<TestCluster> {
  const cluster = await startCluster(options);
  made.push(cluster.dir);
  return cluster;
}

/** Nodes, the reaper, and the shell that waits to become it. */
function processesNaming(dir: string): readonly string[] {
  const names = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  return names.filter((name) => {
    try {
      return readFileSync(`/proc/${name}/cmdline`, 'utf8').includes(dir);
    } catch {
      return false;
    }
  });
}

async function nothingIsLeft(dir: string): Promise<void> {
  await until(
    () => !existsSync(dir) && processesNaming(dir).length === 0,
    () => `${dir} is there: ${existsSync(dir)}; processes ${processesNaming(dir).join(', ')}`,
  );
}

async function codeOf(call: Promise<unknown>): Promise<unknown> {
  return await call.then(
    () => 'no error',
    (error: unknown) => (error instanceof OmnikvError ? error.code : error),
  );
}

function faultsIn(cluster: TestCluster): unknown {
  const text = readFileSync(join(cluster.dir, 'run/links.json'), 'utf8');
  return (JSON.parse(text) as { readonly faults: readonly unknown[] }).faults;
}

afterAll(async () => {
  for (const dir of made) await discardCluster(dir, CLUSTER_FEATURES);
});

describe('a cluster in a test', () => {
  let cluster: TestCluster;
  let kv: Kv;
  beforeAll(async () => {
    cluster = await start({ record: true });
    kv = await cluster.connect();
  });
  afterAll(() => cluster.close());

  it('S2: loses nothing when its leader dies under load', async () => {
    const keys = Array.from({ length: 100 }, (_, i) => `order:${i}`);
    const writes = Promise.all(keys.map(async (key, i) => await kv.put(key, BigInt(i))));
    await cluster.crash('leader');
    await cluster.recover();
    await writes;
    await cluster.verify();
  });

  it('offers the same faults as the command line, under the same names', async () => {
    await kv.put('a', 1n);
    await cluster.pause('leader');
    await kv.put('a', 2n);
    expect(await codeOf(cluster.verify())).toBe('OMNIKV_NODE_DOWN');
    await cluster.resume();
    await cluster.pause('followers', { forMs: 50 });
    await cluster.cut('1>3 2-3');
    expect(faultsIn(cluster)).toHaveLength(3);
    await kv.increment('a');
    await cluster.heal();
    expect(faultsIn(cluster)).toEqual([]);
    await cluster.waitFor('synced');
    const leader = await cluster.moveLeader();
    expect(await cluster.moveLeader()).not.toBe(leader);
    const load = Promise.all(Array.from({ length: 50 }, async () => await kv.increment('n')));
    await cluster.chaos({ forMs: 500, seed: 7 });
    await load;
    await cluster.verify();
  });

  it('loses no acknowledged write when the stalled leader crashes', async () => {
    await cluster.slowDisk('all', { delayMs: 5 });
    await kv.put('a', 1n);
    await cluster.stallDisk('leader');
    await kv.put('a', 2n);
    await cluster.crash('all');
    await cluster.healDisk();
    await cluster.recover();
    expect(await kv.get('a')).toBe(2n);
    await cluster.verify();
    await expect(cluster.slowDisk('1', { delayMs: -1 })).rejects.toThrow('delayMs is -1');
  });

  it('rejects a fault if a running node has not applied it, but not for a paused one', async () => {
    await cluster.pause('3');
    await cluster.slowDisk('3', { delayMs: 1 });
    await cluster.resume();
    const send = Reflect.get(Client.prototype, 'send');
    const spy = vi.spyOn(Client.prototype, 'send').mockImplementation(function (
      this: Client,
      ...args
    ) {
      if (args[0].kind !== 'reloadFaults') return send.apply(this, args);
      return Promise.reject(new OmnikvError('OMNIKV_UNREACHABLE', 'no answer'));
    });
    onTestFinished(() => spy.mockRestore());
    const calls = [
      cluster.stallDisk('1'),
      cluster.slowDisk('1', { delayMs: 1 }),
      cluster.cut('1-2'),
      cluster.chaos({ forMs: 60_000, mix: 'disk' }),
    ];
    const errors = await Promise.all(calls.map((call) => call.catch(String)));
    for (const error of errors)
      expect(error).toMatch(/node \d has not applied the fault: no answer/);
    spy.mockRestore();
    await cluster.heal();
    await cluster.healDisk();
    await cluster.waitFor('synced');
  });

  it('replaces nodes, the leader among them, while a program writes', async () => {
    const writes = Array.from({ length: 200 }, (_, i) => kv.put(`order:${i}`, BigInt(i)));
    await cluster.crash('2');
    await cluster.replace('2');
    await cluster.replace('leader');
    await Promise.all(writes);
    expect(findCluster({ features: CLUSTER_FEATURES, directory: cluster.dir }).pids).toHaveLength(
      3,
    );
    await cluster.verify();
  });
});

describe('a cluster of one node in a test', () => {
  let cluster: TestCluster;
  beforeAll(async () => void (cluster = await start({ nodes: 1 })));
  afterAll(() => cluster.close());

  it('delays a write on a faulty disk, although it skips syncs', async () => {
    const kv = await cluster.connect();
    await kv.put('a', 1n);
    await cluster.stallDisk('1');
    let isAcknowledged = false;
    const write = kv.put('a', 2n, { deadlineMs: 100_000 }).then(() => (isAcknowledged = true));
    await until(async () => {
      const status = await runCli(['status', '--dir', cluster.dir], { process: 'shared' });
      return isAcknowledged || (status.stdout + status.stderr).includes('the disk of node 1');
    }, 'the node names its disk');
    expect(isAcknowledged).toBe(false);
    await cluster.slowDisk('1', { delayMs: 1 });
    await write;
  });

  it('says what is wrong with a call, and what a test can do', async () => {
    const two = 2 as unknown as string;
    expect(await codeOf(start({ nodes: 0 }))).toBe('OMNIKV_USAGE');
    const problem = await cluster.crash('leadr').catch((error: unknown) => error);
    expect(problem).toMatchObject({ code: 'OMNIKV_UNKNOWN_NODE' });
    expect((problem as OmnikvError).message).toContain('did you mean leader?');
    expect((problem as OmnikvError).suggestions.join()).not.toContain('omnikv status');
    for (const call of [
      cluster.crash(two),
      cluster.cut('1'),
      cluster.pause('1', { forMs: Number.NaN }),
      cluster.chaos({ forMs: 100, mix: 'fire' }),
      cluster.chaos({ forMs: 100, seed: -1 }),
      cluster.waitFor('lunch' as 'leader'),
    ]) {
      expect(await codeOf(call)).toBe('OMNIKV_USAGE');
    }
    await cluster.crash('1');
    expect(await codeOf(cluster.pause('1'))).toBe('OMNIKV_NODE_DOWN');
  });

  it('is isolated from other clusters that run at the same time', async () => {
    const numbers = Array.from({ length: sweep({ part: 3, whole: 8 }) }, (_, i) => BigInt(i));
    const found = numbers.map(async (number) => {
      await using cluster = await start({ nodes: 1 });
      const kv = await cluster.connect();
      await kv.put('number', number);
      await cluster.crash('all');
      await cluster.recover();
      return await kv.get('number');
    });
    expect(await Promise.all(found)).toEqual(numbers);
  });
});

describe('cleanup', () => {
  it('leaves nothing when the test closes the cluster, whatever is in progress', async () => {
    const cluster = await start();
    await cluster.crash('3');
    const beside = cluster.pause('2', { forMs: 60_000 });
    const forgotten = codeOf(cluster.waitFor('synced'));
    // The recovery may or may not finish, but any node that it starts must be stopped.
    const recovering = codeOf(cluster.recover('3'));
    await cluster.close();
    await cluster.close();
    expect(existsSync(cluster.dir)).toBe(false);
    expect(processesNaming(cluster.dir)).toEqual([]);
    await beside;
    expect(await forgotten).toBe('OMNIKV_USAGE');
    expect(['OMNIKV_USAGE', 'no error']).toContain(await recovering);
    expect(await codeOf(cluster.crash('1'))).toBe('OMNIKV_USAGE');
  });

  it('leaves nothing when the cluster cannot start, and the error quotes the node', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'omnikv-unstarted-'));
    made.push(directory);
    vi.stubEnv('TMPDIR', directory);
    vi.stubEnv('OMNIKV_NODE_OPTIONS', '--no-such-option');
    try {
      await expect(startCluster()).rejects.toThrow(/node \d died .*--no-such-option/);
    } finally {
      vi.unstubAllEnvs();
    }
    expect(readdirSync(directory)).toEqual([]);
    expect(processesNaming(directory)).toEqual([]);
  });

  it.each([
    ['when it is killed with a node paused', 'stay'],
    ['when the test exits without closing the cluster', 'leave'],
  ])('leaves nothing %s', async (_name, mode) => {
    const child = spawn(process.execPath, [UNCLOSED, mode], {
      env: cliEnvironment(),
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    const exit = once(child, 'exit');
    const lines = createInterface(child.stderr);
    const [dir] = (await once(lines, 'line')) as [string];
    made.push(dir);
    if (mode === 'stay') {
      // Three nodes, one of them stopped, and the shell.
      expect(processesNaming(dir)).toHaveLength(4);
      child.kill('SIGKILL');
    }
    expect(await exit).toEqual(mode === 'stay' ? [null, 'SIGKILL'] : [0, null]);
    await nothingIsLeft(dir);
  });

  it('leaves nothing when the test is killed while the cluster starts', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'omnikv-starting-'));
    made.push(directory);
    const child = spawn(process.execPath, [UNCLOSED, 'stay'], {
      env: cliEnvironment({ TMPDIR: directory }),
      stdio: 'ignore',
    });
    const exit = once(child, 'exit');
    // The shell and a first node.
    await until(() => processesNaming(directory).length >= 2, 'a node is started');
    child.kill('SIGKILL');
    await exit;
    const isGone = () => processesNaming(directory).length + readdirSync(directory).length === 0;
    await until(isGone, () => `left: ${readdirSync(directory).join(', ')}`);
  });

  it('keeps the history after a wrong response, but stops all processes', async () => {
    const cluster = await start({ nodes: 1, record: true });
    const kv = await cluster.connect();
    await kv.put('a', 1n);
    // This write is not recorded, so it looks as if the store had invented the value.
    const found = findCluster({
      features: CLUSTER_FEATURES,
      workingDirectory: cluster.dir,
      environment: { temporaryDirectory: tmpdir() },
    });
    const other = await connectToCluster(found);
    await other.put('a', 2n);
    other.close();
    await kv.get('a');
    expect(await codeOf(cluster.verify())).toBe('OMNIKV_NOT_LINEARIZABLE');
    await cluster.close();
    expect(processesNaming(cluster.dir)).toEqual([]);
    const history = parseHistory(readFileSync(join(cluster.dir, 'history.ndjson'), 'utf8'));
    expect(history).toMatchObject({ ok: true, entries: { length: 2 } });
  });
});
