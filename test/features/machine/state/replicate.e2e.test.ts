/** Nodes of `replicate` in this process, on real sockets and disks. */

import {
  chmodSync,
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';

import { freePorts } from '../../../../bench/ports.ts';
import {
  issueCredentials,
  replicate,
  type ReplicatedNode,
  type ReplicateOptions,
} from '../../../../src/index.ts';
import { Replica } from '../../../../src/core/node/replica/replica.ts';
import { ROOT } from '../../../style/sources.ts';
import { until } from '../../../support/until.ts';
import { bank, notes, type Notes, type NotesCommand } from './machines.ts';

type Node = ReplicatedNode<Notes, NotesCommand, unknown>;

let directory: string;
let started: { close(): Promise<void> }[];
let events: string[];

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'omnikv-machine-'));
  started = [];
  events = [];
});
afterEach(async () => {
  await Promise.all(started.map((node) => node.close()));
  rmSync(directory, { recursive: true, force: true });
});

const dirOf = (id: number): string => join(directory, String(id));
const wipe = (id: number): void => rmSync(dirOf(id), { recursive: true });
const withCode = (code: string, text = '') => ({ code, message: expect.stringContaining(text) });

function optionsOf(node: number, ids: readonly number[]): ReplicateOptions {
  const log = (event: string): void => void events.push(`${node} ${event}`);
  const peers = Object.fromEntries(ids.map((id) => [id, join(directory, `run/${id}.sock`)]));
  return {
    dir: dirOf(node),
    node,
    peers,
    deadlineMs: 60_000,
    logger: { info: log, warn: log, error: log },
  };
}

async function start(id: number, ids = [id], more: Partial<ReplicateOptions> = {}): Promise<Node> {
  const node = await replicate(notes, { ...optionsOf(id, ids), ...more });
  started.push(node);
  return node;
}

function startThree(moreOf = (_id: number): Partial<ReplicateOptions> => ({})) {
  return Promise.all([
    start(1, [1, 2, 3], moreOf(1)),
    start(2, [1, 2, 3], moreOf(2)),
    start(3, [1, 2, 3], moreOf(3)),
  ]);
}

describe('three nodes', () => {
  it('run each command once, from any node and across a change of leader, and read it everywhere (F5)', async () => {
    const nodes = await startThree();
    for (let count = 1; count <= 12; count++) {
      await nodes[count % 3]!.submit({ add: count });
      expect(await nodes[(count + 1) % 3]!.read((state) => state.count)).toBe(count);
    }
    const leader = await until(() => nodes.find((node) => node.isLeader), 'a leader');
    const changes = leader.leadership();
    const told = [(await changes.next()).value];
    const others = nodes.filter((node) => node !== leader);
    const submits = Array.from({ length: 600 }, (_, i) => others[i % 2]!.submit({ add: 13 + i }));
    await submits[0];
    await leader.close();
    expect(new Set(await Promise.all(submits)).size).toBe(600);
    const items = await others[0]!.read((state) => state.items as number[]);
    expect(items.toSorted((a, b) => a - b)).toEqual(Array.from({ length: 612 }, (_, i) => i + 1));
    for await (const change of changes) told.push(change);
    expect(told.at(-1)).toEqual({ isLeader: false });
    await expect(leader.submit({ add: 0 })).rejects.toMatchObject(withCode('OMNIKV_SHUTTING_DOWN'));
    expect(await leader.stopped).toBeUndefined();
  });

  it('reject a wiped node, and replace it by one that loads a snapshot (F3, F4)', async () => {
    const [one, two, three] = await startThree();
    await three.close();
    wipe(3);
    await expect(start(3, [1, 2, 3])).rejects.toMatchObject(
      withCode('OMNIKV_DATA_MISSING', 'node 3 has lost its data'),
    );
    const padding = 'x'.repeat(1_000_000);
    for (let i = 0; i < 10; i++) await one.submit({ add: `é${i}`.repeat(10_000), padding });
    const isCompacted = (id: number): boolean =>
      readdirSync(join(dirOf(id), 'data/snap')).some((name) => name.endsWith('.snap'));
    await until(() => isCompacted(1) && isCompacted(2), 'both nodes have a snapshot');

    const four = await start(4, [1, 2, 4]);
    expect(events).toContain('4 snapshot-fetched');
    expect(four.members).toEqual([1, 2, 3]);
    await expect(one.reconfigure([1, 2, 9], { deadlineMs: 300 })).rejects.toThrow();
    await two.reconfigure([4, 2, 1]);
    expect(two.members).toEqual([1, 2, 4]);

    // Node 2 restarts with its old peers, so only its data knows the address of node 4.
    await two.close();
    const restarted = await start(2, [1, 2, 3]);
    await one.close();
    await restarted.submit({ add: 'last' });
    expect(await four.read((state) => state)).toEqual(await restarted.read((state) => state));
    expect(await four.read((state) => state.count)).toBe(11);

    const back = await start(1, [1, 2, 4]);
    await four.close();
    wipe(4);
    await expect(start(4, [1, 2, 4])).rejects.toMatchObject(
      withCode('OMNIKV_DATA_MISSING', 'node 4 has lost its data'),
    );
    await restarted.reconfigure([2]);
    await back.close();
    expect(await restarted.submit({ add: 'alone' })).toBe(12);
  });

  it('talk over TLS, and reject the certificate of another cluster', async () => {
    const ports = await freePorts(4);
    const [own, foreign] = [join(directory, 'tls'), join(directory, 'other')];
    await Promise.all([issueCredentials(own, [1, 2, 3]), issueCredentials(foreign, [4])]);
    const over = (ids: readonly number[], id: number, from = own) => ({
      peers: Object.fromEntries(ids.map((each) => [each, `127.0.0.1:${ports[each - 1]}`])),
      credentials: join(from, `node${id}.pem`),
    });
    const [one, , three] = await startThree((id) => over([1, 2, 3], id));
    await one.submit({ add: 'secret' });
    await expect(start(4, [], over([1, 2, 4], 4, foreign))).rejects.toMatchObject({
      code: 'OMNIKV_CERTIFICATE',
    });
    wipe(4);
    await issueCredentials(own, [4]);
    // Whichever node leads, node 4 finds it although it is given only one member.
    const four = await start(4, [], over([1, 4], 4));
    await three.reconfigure([1, 2, 4]);
    await three.close();
    await one.close();
    expect(await four.submit({ add: 'more' })).toEqual(['secret', 'more']);
  });
});

/** Gives node 1 the data of an earlier release, whose upgrade is not finished. */
function copyOldData(): void {
  cpSync(join(ROOT, 'test/fixtures/machine-1'), dirOf(1), { recursive: true });
  chmodSync(join(dirOf(1), 'data'), 0o700);
}

describe('older code', () => {
  const older: typeof notes = {
    ...notes,
    apply(state, command, context) {
      const result = notes.apply(state, command, context);
      if ('add' in command && command.add === 'new\u009b') throw new Error('unknown \u001b[2J');
      return result;
    },
  };

  it('stops its node before the upgrade is finished, names the command and keeps its data (F7)', async () => {
    copyOldData();
    const node = await start(1);
    await node.submit({ add: 'new\u009b' });
    await node.close();
    await expect(replicate(older, optionsOf(1, [1]))).rejects.toMatchObject({
      ...withCode('OMNIKV_COMMAND_DIVERGED', '{"add":"new\\u009b"}: unknown \\u001b[2J'),
      cause: { message: 'unknown \u001b[2J' },
    });
    expect(await (await start(1)).read((state) => state.count)).toBe(4);
  });

  it('answers no read without an acknowledged command, and resolves stopped (F7)', async () => {
    copyOldData();
    const current = await start(1);
    const learner = await replicate(older, optionsOf(4, [1, 4]));
    started.push(learner);
    await current.submit({ add: 'new\u009b' });
    const diverged = withCode('OMNIKV_COMMAND_DIVERGED', 'machine notes/1 threw on this node');
    await expect(learner.read((state) => state.count)).rejects.toMatchObject(diverged);
    expect(await learner.stopped).toMatchObject(diverged);
    expect(await current.submit({ add: 'more' })).toHaveLength(5);
  });

  it('starts on the commands of newer code once finishUpgrade has resolved (F18)', async () => {
    copyOldData();
    const node = await start(1);
    await expect(node.submit({ fail: 'throw' })).rejects.toThrow('half done');
    await node.submit({ add: 'new\u009b' });
    await node.finishUpgrade();
    await node.finishUpgrade();
    await node.close();
    await expect(node.finishUpgrade()).rejects.toMatchObject(withCode('OMNIKV_SHUTTING_DOWN'));
    await using restarted = await replicate(older, optionsOf(1, [1]));
    expect(await restarted.read((state) => state.count)).toBe(4);
  });
});

describe('a node', () => {
  it('shares no object between the caller and the state', async () => {
    const node = await start(1);
    const item = { tags: new Set(['a']) };
    const submitted = node.submit({ add: item });
    item.tags.clear();
    ((await submitted) as unknown[]).length = 0;
    const read = await node.read((state) => state.items);
    await node.submit({ add: 2n });
    expect(read).toEqual([{ tags: new Set(['a']) }]);
    expect(await node.read((state) => state.items)).toEqual([{ tags: new Set(['a']) }, 2n]);
  });

  it('rejects a bad command, and changes nothing', async () => {
    const node = await start(1);
    await expect(node.submit({ fail: 'throw' })).rejects.toMatchObject(
      withCode('OMNIKV_COMMAND_FAILED', 'half done'),
    );
    await expect(node.submit({ add: [new Error()] })).rejects.toMatchObject(
      withCode('OMNIKV_INVALID_VALUE', 'command.add[0] is an instance of Error'),
    );
    await expect(node.submit({ add: 'x'.repeat(2 ** 20) })).rejects.toMatchObject(
      withCode('OMNIKV_VALUE_TOO_LARGE'),
    );
    await expect(node.reconfigure([1, 1])).rejects.toMatchObject(withCode('OMNIKV_USAGE'));
    expect(await node.read((state) => state)).toEqual({ items: [], count: 0 });
  });

  it('rejects a command whose state cannot be saved, names the value, and goes on', async () => {
    const node = await start(1);
    await expect(node.submit({ fail: 'state' })).rejects.toMatchObject(
      withCode('OMNIKV_COMMAND_FAILED', 'state.items[0] is an instance of URL'),
    );
    const day = Temporal.PlainDate.from('2027-01-09');
    await node.submit({ add: [day, Float64Array.of(0.5)] });
    await node.close();
    const [[stored, numbers]] = await (await start(1)).read(({ items }) => items as [unknown[]]);
    expect([day.equals(stored as typeof day), numbers]).toEqual([true, Float64Array.of(0.5)]);
  });

  it('releases its directory even if stopping fails', async () => {
    const node = await replicate(notes, optionsOf(1, [1]));
    const leave = vi.spyOn(Replica.prototype, 'leave').mockImplementation(() => {
      throw new Error('cannot leave');
    });
    await expect(node.close().finally(() => leave.mockRestore())).rejects.toThrow('cannot leave');
    await start(1);
  });

  it('warns when its state passes the documented bound, and goes on', async () => {
    const large = { ...notes, initial: () => ({ items: ['x'.repeat(17 * 2 ** 20)], count: 0 }) };
    const node = await replicate(large, optionsOf(1, [1]));
    started.push(node);
    expect(await node.submit({ add: 1, padding: '' })).toBe(1);
    expect(events.filter((event) => event === '1 state-too-large')).toHaveLength(1);
  });

  it('rejects the directory of another machine, of the store, or of a running node (F1)', async () => {
    const node = await start(1);
    await expect(start(1)).rejects.toMatchObject(withCode('OMNIKV_DATA_IN_USE'));
    await expect(replicate(bank, optionsOf(2, [1, 2]))).rejects.toMatchObject(
      withCode('OMNIKV_WRONG_CLUSTER', 'another machine'),
    );
    await node.close();
    await expect(replicate(bank, optionsOf(1, [1]))).rejects.toMatchObject(
      withCode('OMNIKV_WRONG_MACHINE', 'belongs to machine "notes/1", not to machine "bank/1"'),
    );
    cpSync(join(ROOT, 'test/fixtures/level-2/node1'), dirOf(5), { recursive: true });
    cpSync(join(ROOT, 'test/compat/releases/220eb36/cluster'), dirOf(6), { recursive: true });
    for (const id of [5, 6]) {
      const before = readdirSync(dirOf(id), { recursive: true });
      await expect(start(id)).rejects.toMatchObject(
        withCode('OMNIKV_WRONG_MACHINE', 'key-value store'),
      );
      expect(readdirSync(dirOf(id), { recursive: true })).toEqual(before);
    }
    rmSync(join(dirOf(1), 'machine.json'));
    await expect(start(1)).rejects.toMatchObject(
      withCode('OMNIKV_DATA_MISSING', 'machine.json is gone'),
    );
    writeFileSync(join(dirOf(1), 'machine.json'), '{');
    await expect(start(1)).rejects.toMatchObject(withCode('OMNIKV_CORRUPT_DATA'));
  });

  it('waits for all peers of a new cluster until it is aborted, and then holds nothing', async () => {
    const waiting = new AbortController();
    const starting = [1, 2].map((id) =>
      start(id, [1, 2, 3], { signal: waiting.signal }).catch((error: unknown) => error),
    );
    await until(
      () => [1, 2].every((id) => existsSync(join(directory, `run/${id}.sock`))),
      'both listen',
    );
    waiting.abort();
    for (const error of await Promise.all(starting))
      expect(error).toMatchObject(withCode('OMNIKV_ABORTED', 'node 3'));
    expect(readdirSync(join(directory, 'run'))).toEqual([]);
    expect((await start(1)).members).toEqual([1]);
  });

  it.each([
    [{ node: '1' }, 'node is an integer'],
    [{ peers: { 2: 'b.sock' } }, 'lacks the address of this node'],
    [{ peers: ['a.sock', 'b.sock'] }, 'peers is an object'],
    [{ peers: { 1: 'a.sock', 2: './a.sock' } }, 'the same address'],
    [{ peers: { 1: '127.0.0.1:7001' } }, 'TCP always uses TLS'],
    [{ directory: 'x' }, 'no option "directory"'],
  ])('rejects the options %j before it creates anything', async (more, message) => {
    await expect(start(1, [1], more as object)).rejects.toMatchObject(
      withCode('OMNIKV_USAGE', message),
    );
    expect(readdirSync(directory)).toEqual([]);
  });

  it('opens the data that the first version of replicate wrote', async () => {
    copyOldData();
    const node = await start(1);
    const items = [new Map([[5n, new Date(7)]]), new Set(['é', undefined]), Uint8Array.of(1, 2)];
    expect(await node.read((state) => state)).toEqual({ items, count: 3 });
    // Node 2 is recorded in the snapshot, and node 3 in the log after it.
    for (const id of [2, 3])
      await expect(start(id, [1, id])).rejects.toThrow('with another directory');
  });
});
