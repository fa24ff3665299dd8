/** `omnikv disk` on real nodes. The timing of the delays is tested in virtual time elsewhere. */

import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { Client } from '../../src/core/client/client.ts';
import { OmnikvError } from '../../src/core/base/errors.ts';
import { startCluster } from '../../src/lab/testing/index.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';

const cluster = new TempCluster();
afterAll(async () => await cluster.dispose());

beforeAll(async () => {
  await cluster.ok('init', '--nodes', '3');
  await cluster.ok('start');
});

beforeEach(async () => {
  await cluster.ok('heal');
  await cluster.ok('wait', '--for', 'synced');
});

function eventsOf(pid: number): readonly string[] {
  const text = readFileSync(cluster.path('logs', `node${pid}.log`), 'utf8');
  return text
    .trim()
    .split('\n')
    .map((line) => (JSON.parse(line) as { event: string }).event);
}

describe('omnikv disk', () => {
  it('injects, replaces, lists and heals the faults of the named nodes', async () => {
    const delayed = await cluster.ok('disk', '1,2', '--delay', '5ms', '--for', '1h');
    expect(delayed).toMatch(/^disk of node 1: delay 5 ms, heals in .*\ndisk of node 2: delay 5 ms/);
    const stalled = { pid: 2, isStalled: true, delayMs: 0, expiresAtEpochMs: null };
    expect(await cluster.json('disk', '2', '--stall')).toMatchObject({ changed: [stalled] });
    expect(await cluster.ok('disk', '1', '--heal')).toMatch(/^disk of node 1: healed$/m);
    expect(await cluster.json('disk')).toMatchObject({ faults: [stalled] });
    expect(await cluster.json('status')).toMatchObject({ diskFaults: [stalled] });
    const { stdout, stderr } = await cluster.run(['status']);
    expect(stdout).toContain('injected into the disk of node 2: stalled');
    expect(stderr).not.toContain('stored fault');
    expect(await cluster.json('heal', '1-2')).not.toHaveProperty('changedDisks');
    expect(await cluster.json('heal')).toMatchObject({ changedDisks: [stalled] });
    expect(await cluster.json('disk')).toMatchObject({ faults: [] });
  });

  it.each([
    [['2'], 'needs one of --delay, --stall, --heal'],
    [['--stall'], 'needs NODES for --stall'],
    [['2', '--stall', '--heal'], '--stall and --heal exclude each other'],
    [['2', '--heal', '--for', '1s'], '--for needs --delay or --stall'],
    [['2', '--delay', '300'], 'is not a duration'],
    [['9', '--stall'], 'there is no node 9'],
  ])('rejects %j and injects nothing', async (words, message) => {
    const { status, stderr } = await cluster.run(['disk', ...words]);
    expect(status).not.toBe(0);
    expect(stderr).toContain(message);
    expect(await cluster.json('disk')).toMatchObject({ faults: [] });
  });

  it('acknowledges no write while all disks are stalled, and resumes after heal', async () => {
    await cluster.ok('disk', 'all', '--stall');
    expect((await cluster.run(['put', 'a', '1', '--timeout', '300ms'])).status).not.toBe(0);
    await cluster.ok('disk', '--heal');
    await cluster.ok('put', 'b', '2');
  });

  it('makes a rolling restart refuse to stop a node that the quorum needs', async () => {
    await cluster.ok('disk', '3', '--stall');
    await cluster.ok('put', 'd', '4');
    await until(
      async () => /has stalled/.test((await cluster.run(['why'])).stdout),
      'why to name the stalled disk',
    );
    const { error } = await cluster.json('restart', '1,2', '--rolling');
    expect(error?.message).toContain('there would be no quorum: node 3 has stalled');
  });

  it('is healed again when chaos ends', async () => {
    const output = await cluster.ok('chaos', '--for', '2500ms', '--seed', '42', '--mix', 'disk');
    expect(output).toMatch(/(stall|delay) the disk of node (\d).*\n.*heal the disk of node \2\n/);
    expect(await cluster.json('disk')).toMatchObject({ faults: [] });
  });

  it('lets a stalled node stop cleanly, and keeps the fault across a restart', async () => {
    await cluster.ok('disk', '2', '--stall');
    await cluster.ok('put', 'c', '3');
    await cluster.ok('stop', '2');
    expect(eventsOf(2).at(-1)).toBe('stopped');
    await cluster.ok('start', '2');
    await until(() => {
      const events = eventsOf(2);
      return events.slice(events.lastIndexOf('stopped')).includes('disk-fault');
    }, 'the new process to log the fault');
    await cluster.ok('disk', 'all', '--stall');
    await cluster.ok('crash', 'all');
    const { error } = await cluster.json('recover', '--timeout', '1s');
    expect(error?.suggestions).toContain('omnikv disk --heal');
  });
});

describe('the disk faults of omnikv/testing', () => {
  it('delay a write even in a cluster that skips syncs', async () => {
    await using tested = await startCluster({ nodes: 1 });
    const kv = await tested.connect();
    await kv.put('a', 1n);
    await tested.stallDisk('1');
    let isAcknowledged = false;
    const write = kv.put('a', 2n, { deadlineMs: 100_000 }).then(() => (isAcknowledged = true));
    await until(async () => {
      const status = await cluster.ok('status', '--dir', tested.dir).catch(String);
      return isAcknowledged || status.includes('the disk of node 1');
    }, 'the node names its disk');
    expect(isAcknowledged).toBe(false);
    await tested.slowDisk('1', { delayMs: 1 });
    await write;
  });

  it('reject if a running node has not applied the fault, but not for a paused one', async () => {
    await using tested = await startCluster({ nodes: 3 });
    await tested.pause('3');
    await tested.slowDisk('3', { delayMs: 1 });
    await tested.resume();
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
      tested.stallDisk('1'),
      tested.slowDisk('1', { delayMs: 1 }),
      tested.cut('1-2'),
      tested.chaos({ forMs: 60_000, mix: 'disk' }),
    ];
    const errors = await Promise.all(calls.map((call) => call.catch(String)));
    for (const error of errors)
      expect(error).toMatch(/node \d has not applied the fault: no answer/);
  });

  it('lose no acknowledged write when the stalled leader crashes', async () => {
    await using tested = await startCluster({ record: true });
    const kv = await tested.connect();
    await tested.slowDisk('all', { delayMs: 5 });
    await kv.put('a', 1n);
    await tested.stallDisk('leader');
    await kv.put('a', 2n);
    await tested.crash('all');
    await tested.healDisk();
    await tested.recover();
    expect(await kv.get('a')).toBe(2n);
    await tested.verify();
    await expect(tested.slowDisk('1', { delayMs: -1 })).rejects.toThrow('delayMs is -1');
  });
});
