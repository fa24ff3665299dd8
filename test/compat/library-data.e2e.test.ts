/** The directories that each release's log library and `replicate` wrote open, and take new entries. */

import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';

import {
  defineMachine,
  isStopSign,
  OmniPaxosConfig,
  PersistentStorage,
  replicate,
  withStopSigns,
} from '../../src/index.ts';
import type { TempCluster } from '../support/temp-cluster.ts';
import { copyOf } from './recorded-data.ts';

const BIG = { big: 2n ** 64n };

it.for([
  { commit: '35b0596', entries: [BIG, { stopSign: null }] },
  ...['220eb36', '18c3494f', '38d8db21'].map((commit) => ({
    commit,
    entries: [BIG],
    snapshot: [1, 2, 3],
  })),
  ...['7d7b0918', 'da5c3d9a', '22742a1d', '0a76e47e', '5d88333b'].map((commit) => ({
    commit,
    entries: [BIG],
  })),
] as { commit: string; entries: unknown[]; snapshot?: number[] }[])(
  'the single server of release $commit has its entries and its snapshot',
  async ({ commit, entries, snapshot }) => {
    const storage = await PersistentStorage.open({ path: copyOf(commit).path('log') });
    onTestFinished(() => storage.close());
    const server = new OmniPaxosConfig({ configurationId: 1, pid: 7, peers: [] }).build(storage);
    const saved = await storage.loadSnapshot();
    expect(saved && [...saved.bytes]).toEqual(snapshot);
    const firstIdx = saved?.info.snapshotIdx ?? 0;
    server.append('new');
    while (server.getDecidedIdx() <= firstIdx + entries.length) {
      server.tick();
      server.durable(await storage.flush());
    }
    expect(server.readDecided(firstIdx)).toEqual([...entries, 'new']);
  },
);

const codec = withStopSigns<string>({
  encode: (entry) => Buffer.from(entry),
  decode: (bytes) => Buffer.from(bytes).toString(),
});
const words = (from: number, to: number) =>
  Array.from({ length: to - from }, (_, at) => `entry ${from + at}`);

/** Opens one server of the log in `folder`. Its `state` is the list of its entries. */
async function openServer(copy: TempCluster, folder: string, pid: number, peers: number[]) {
  const path = copy.path(folder, String(pid));
  const storage = await PersistentStorage.open({ path, codec, logOptions: { segmentBytes: 4096 } });
  onTestFinished(() => storage.close());
  const state: string[] = [];
  const snapshots = {
    save: () => Buffer.from(JSON.stringify(state)),
    restore: (bytes: Uint8Array) =>
      void state.splice(0, Infinity, ...JSON.parse(Buffer.from(bytes).toString())),
  };
  const server = new OmniPaxosConfig({ configurationId: 1, pid, peers }).build(storage, {
    ...(folder !== 'unnamed' && { clusterName: folder }),
    ...(['snapshots', 'named'].includes(folder) && { snapshots }),
    ...(folder === 'members' && pid === 2 && { isJoining: true }),
  });
  return { pid, storage, server, state };
}

async function appendNew(nodes: readonly Awaited<ReturnType<typeof openServer>>[]): Promise<void> {
  let isAppended = false;
  while (nodes.some(({ state }) => state.at(-1) !== 'new')) {
    for (const { server, storage, state } of nodes) {
      server.tick();
      server.durable(await storage.flush());
      for (const item of server.takeDecided({ acceptsGaps: true }))
        if (item.kind === 'entry') state.push(item.entry);
      for (const sent of server.takeOutgoingMessages())
        nodes.find(({ pid }) => pid === sent.to)!.server.handleIncoming(sent);
      if (isAppended || server.getCurrentLeader()?.isReady !== true) continue;
      server.append('new');
      isAppended = true;
    }
    await sleep(0);
  }
}

it.for([
  { commit: 'd025f619', folder: 'snapshots' },
  { commit: '9e744f66', folder: 'named' },
  { commit: '9e744f66', folder: 'unnamed' },
  { commit: '2967d478', folder: 'named' },
  { commit: '2967d478', folder: 'unnamed' },
])(
  'the lagging server of the log $folder of release $commit gets all entries',
  async ({ commit, folder }) => {
    const copy = copyOf(commit);
    const pids = [1, 2, 3];
    const nodes = await Promise.all(
      pids.map((pid) =>
        openServer(
          copy,
          folder,
          pid,
          pids.filter((peer) => peer !== pid),
        ),
      ),
    );
    await appendNew(nodes);
    for (const { state } of nodes) expect(state).toEqual([...words(0, 45), 'new']);
  },
);

it('the trimmed log of 0.9.0 has the entries after its gap', async () => {
  const node = await openServer(copyOf('d025f619'), 'trimmed', 1, []);
  await appendNew([node]);
  expect(node.state).toEqual([...words(6, 10), 'new']);
});

it('the log of 0.9.0 that a server has joined has its entries and its stop sign', async () => {
  const copy = copyOf('d025f619');
  const nodes = [
    await openServer(copy, 'members', 1, []),
    await openServer(copy, 'members', 2, [1]),
  ];
  await appendNew(nodes);
  for (const { server, state } of nodes) {
    expect(state).toEqual([...words(0, 3), 'new']);
    expect(server.getConfiguration()?.members).toEqual([1, 2]);
    expect(server.readDecided(0).map(isStopSign)).toEqual([false, false, true, false, false]);
  }
});

function placeOf(copy: TempCluster, node: number, members: readonly number[], folder = 'machine') {
  const peers = Object.fromEntries(members.map((id) => [id, copy.path(`machine/${id}.sock`)]));
  return { dir: copy.path(`${folder}/${node}`), node, peers, deadlineMs: 90_000 };
}

it.for([
  { commit: '18c3494f', folder: 'machine', members: [1, 2, 4] },
  { commit: '9e744f66', folder: 'machine', members: [1, 2, 3] },
  { commit: '2967d478', folder: 'machine', members: [1, 2, 3] },
  { commit: '2967d478', folder: 'restored', members: [1, 2, 3] },
  { commit: '2967d478', folder: 'from-backup', members: [1, 2, 3], source: 'machine.backup' },
  { commit: '2967d478', folder: 'from-survivor', members: [1, 2, 3], source: 'machine/2' },
])(
  'the three nodes of a machine of release $commit have their state in $folder',
  async ({ commit, folder, members, source }) => {
    const shop = defineMachine({
      name: 'shop/1',
      initial: () => ({
        stock: new Map([['lamp', 5n]]),
        orders: [] as object[],
        buyers: new Set<string>(),
      }),
      apply(
        state,
        { buyer, count, note }: { buyer: string; count: bigint; note?: unknown },
        { index },
      ) {
        state.buyers.add(buyer);
        if (state.stock.get('lamp')! < count) throw new Error('sold out');
        state.stock.set('lamp', state.stock.get('lamp')! - count);
        state.orders.push({ buyer, note });
        return index;
      },
    });
    const copy = copyOf(commit);
    const restoreFrom = source === undefined ? undefined : copy.path(source);
    const nodes = await Promise.all(
      members.map((node) =>
        replicate(shop, { ...placeOf(copy, node, members, folder), restoreFrom }),
      ),
    );
    onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
    for (const node of nodes) {
      expect(await node.read((state) => state)).toEqual({
        stock: new Map([['lamp', 2n]]),
        orders: [
          { buyer: 'ada', note: new Date(7) },
          { buyer: 'bob', note: Uint8Array.of(0, 255) },
        ],
        buyers: new Set(['ada', 'bob']),
      });
      expect(node.members).toEqual(members);
    }
    await expect(nodes[0]!.submit({ buyer: 'eve', count: 3n })).rejects.toMatchObject({
      code: 'OMNIKV_COMMAND_FAILED',
    });
    await nodes[2]!.submit({ buyer: 'cy', count: 2n });
    expect(await nodes[1]!.read(({ stock }) => stock.get('lamp'))).toBe(0n);
  },
);

// From 0.5.0 on, the recorded log also holds a command that threw.
it.for(['38d8db21', '7d7b0918', 'da5c3d9a', '22742a1d', '0a76e47e', '5d88333b', 'd025f619'])(
  'the single node of a machine of release %s has its state, also after its upgrade is finished',
  async (commit) => {
    const seats = defineMachine({
      name: 'seats/1',
      initial: () => ({ rows: [] as string[] }),
      apply(state, { seat, name }: { seat?: number; name: string }) {
        if (seat === undefined) return state.rows.length;
        if (state.rows[seat] !== undefined) throw new Error(`seat ${seat} is taken`);
        state.rows[seat] = name;
        return state.rows.length;
      },
    });
    const place = placeOf(copyOf(commit), 1, [1]);
    const recorded = { 2: 'ada', ...(commit === '38d8db21' && { 5: 'bob' }) };
    let node = await replicate(seats, place);
    onTestFinished(() => node.close());
    expect(await node.read(({ rows }) => ({ ...rows }))).toEqual(recorded);
    expect(await node.submit({ seat: 7, name: 'cy' })).toBe(8);
    await expect(node.submit({ seat: 7, name: 'di' })).rejects.toThrow('seat 7 is taken');
    await node.finishUpgrade();
    await node.close();
    node = await replicate(seats, place);
    expect(await node.read(({ rows }) => ({ ...rows }))).toEqual({ ...recorded, 7: 'cy' });
  },
);
