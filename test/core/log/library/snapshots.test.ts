import { describe, expect, it, vi } from 'vitest';

import { MAX_LOG_BEHIND_SERVED_BYTES } from '../../../../src/core/base/limits.ts';
import {
  MemoryStorage,
  OmnikvError,
  OmniPaxosConfig,
  type SnapshotOptions,
} from '../../../../src/index.ts';
import { collectWarnings, Programs, TIMEOUT, type Sent, type Settings } from './programs.ts';

const warnings = collectWarnings();
const LARGE = { paddingBytes: 900_000 };
const isChunk = ({ body }: Sent) => body.kind === 'snapshotChunk';

/** Server 1 is down, and the others have compacted what it lacks. */
async function withLaggard(settings: Settings = {}, own?: (pid: number) => Settings) {
  const cluster = await Programs.three({ everyEntries: 10, ...settings }, own);
  await cluster.settle(3);
  cluster.kill(1);
  await cluster.settle(40);
  expect(cluster.leader!.server.getCompactedIdx()).toBeGreaterThan(3);
  return cluster;
}

/** Restarts server 1, and returns its source once that has sent the first chunks. */
async function beginTransfer(cluster: Programs) {
  let source = 0;
  cluster.route = (message) => {
    if (isChunk(message)) source = message.from;
    return [0];
  };
  cluster.restart(1);
  await cluster.until(() => source);
  return cluster.at(source);
}

describe('a lagging server', () => {
  it.each([
    ['its own storage', () => ({})],
    ['a MemoryStorage', () => ({ storage: new MemoryStorage() })],
  ])('with %s gets the snapshot and the members, and keeps both in a restart', async (_, own) => {
    const cluster = await withLaggard({}, own);
    cluster.start(4, own());
    await cluster.reconfigure([1, 3, 4]);
    await cluster.settle(40);
    cluster.kill(2);
    cluster.restart(1);
    await cluster.caughtUp(1);
    expect(cluster.at(1).installCount).toBe(1);
    await cluster.run(2);
    cluster.kill(3);
    cluster.restart(1);
    await cluster.settle(5);
    expect(cluster.at(1).server.getConfiguration()?.members).toEqual([1, 3, 4]);
    expect([cluster.at(1).state.idx, warnings]).toEqual([89, []]);
  });

  it('catches up although frequent snapshots outdate every offer, and writes go on (X9)', async () => {
    const cluster = await withLaggard({ everyEntries: 1, paddingBytes: 200_000 });
    cluster.route = ({ from, to }) => [from === 1 || to === 1 ? 4 : 0];
    const laggard = cluster.restart(1);
    await cluster.until(
      () => laggard.server.isSynchronised && laggard.state.idx > 43,
      () => cluster.write(1),
    );
    expect(laggard.installCount).toBeLessThanOrEqual(2);
  });

  it('assembles chunks that are lost, repeated and reordered', async () => {
    const cluster = await withLaggard(LARGE);
    let count = 0;
    cluster.route = (message) => (isChunk(message) ? [[], [7, 0], [25], [1]][count++ % 4]! : [0]);
    cluster.restart(1);
    await cluster.caughtUp(1);
    expect([cluster.at(1).installCount, warnings]).toEqual([1, []]);
  });

  it('finishes on a link that needs longer than a timeout for each chunk', async () => {
    const cluster = await withLaggard(LARGE);
    let [freeAt, count] = [0, 0];
    cluster.route = (message) => {
      if (!isChunk(message)) return [0];
      count += 1;
      freeAt = Math.max(freeAt, cluster.now) + 3 * TIMEOUT;
      return [freeAt - cluster.now];
    };
    cluster.restart(1);
    await cluster.caughtUp(1);
    expect(count).toBeLessThan(2 * 21);
    expect(warnings).toEqual([]);
  });

  it.each(['itself', 'its source'])(
    'stores no partial snapshot if a crash hits %s',
    async (victim) => {
      const cluster = await withLaggard(LARGE);
      const source = await beginTransfer(cluster);
      if (victim === 'itself') cluster.restart(1);
      else cluster.kill(source.pid);
      expect(cluster.at(1).disk.files.size).toBe(0);
      await cluster.caughtUp(1);
      await cluster.settle(1);
      expect([cluster.at(1).state.idx, warnings]).toEqual([44, []]);
    },
  );

  it('rejects a damaged snapshot, and fetches it again', async () => {
    const cluster = await withLaggard();
    cluster.route = (message) => {
      if (isChunk(message) && warnings.length === 0)
        Object.assign(message.body, { base64: 'AAAA' });
      return [0];
    };
    cluster.restart(1);
    await cluster.caughtUp(1);
    expect(warnings).toEqual([expect.stringContaining('arrived damaged')]);
  });

  it('keeps its log on a full disk, and installs the snapshot once there is space', async () => {
    const cluster = await withLaggard();
    const { disk, server } = cluster.restart(1);
    disk.saveError = new OmnikvError('OMNIKV_DISK_FULL', 'it does not fit');
    await cluster.run(100 * TIMEOUT);
    expect([server.getDecidedIdx(), warnings]).toEqual([
      3,
      [expect.stringContaining('does not fit')],
    ]);
    disk.saveError = undefined;
    await cluster.caughtUp(1);
  });

  it('never gets an old snapshot with a later configuration (Z12)', async () => {
    const cluster = await withLaggard();
    await cluster.reconfigure([1, 2, 3]);
    for (const pid of [2, 3]) cluster.restart(pid).isReading = false;
    const { server } = cluster.restart(1);
    await cluster.run(20 * TIMEOUT);
    expect([server.getDecidedIdx(), server.getConfiguration()?.sinceIdx]).toEqual([3, 0]);
    for (const pid of [2, 3]) cluster.at(pid).isReading = true;
    await cluster.caughtUp(1);
    expect([server.getCompactedIdx(), server.getConfiguration()?.sinceIdx]).toEqual([44, 44]);
  });

  it('without the option says that it waits for a snapshot', async () => {
    const cluster = await withLaggard();
    cluster.restart(1, { everyEntries: undefined, clusterName: undefined });
    await cluster.run(150 * TIMEOUT);
    expect(warnings).toEqual([expect.stringMatching(/server 1: .* without a snapshot/)]);
  });
});

describe('a receiver holds back the next snapshot', () => {
  it('for a bounded time if it is silent', async () => {
    const cluster = await withLaggard(LARGE);
    const { disk } = await beginTransfer(cluster);
    const { snapshotIdx } = disk.state();
    cluster.kill(1);
    await cluster.write(25 * TIMEOUT);
    expect(disk.state().snapshotIdx).toBe(snapshotIdx);
    await cluster.write(7 * TIMEOUT);
    expect(disk.state().snapshotIdx).toBeGreaterThan(snapshotIdx);
  });

  it('for a bounded number of bytes if it makes progress', async () => {
    const cluster = await withLaggard({ paddingBytes: 3_000_000 });
    const { disk } = await beginTransfer(cluster);
    const { snapshotIdx } = disk.state();
    disk.entryBytes = MAX_LOG_BEHIND_SERVED_BYTES / 512;
    cluster.route = (message) => [isChunk(message) ? 2 * TIMEOUT : 0];
    await cluster.until(
      () => disk.state().snapshotIdx > snapshotIdx,
      () => cluster.write(1),
    );
    expect(disk.state().snapshotIdx - snapshotIdx).toBeCloseTo(512, -1);
  });
});

it('a source survives a failed read of its snapshot', async () => {
  const cluster = await withLaggard();
  for (const { disk } of cluster.running)
    vi.spyOn(disk, 'loadSnapshot').mockRejectedValueOnce(new Error('busy'));
  cluster.restart(1);
  await cluster.caughtUp(1);
  expect(warnings).toEqual([expect.stringContaining('busy')]);
});

it('a storage that has lost its snapshot stops its server', async () => {
  const cluster = await withLaggard();
  cluster.restart(2).disk.files.clear();
  await expect(cluster.run(5)).rejects.toMatchObject({ code: 'OMNIKV_DATA_MISSING' });
});

describe('save and restore', () => {
  function alone(snapshots: Partial<SnapshotOptions>, storage = new MemoryStorage<string>()) {
    const server = new OmniPaxosConfig({ configurationId: 1, pid: 1, peers: [] }).build(storage, {
      clusterName: 'shop',
      snapshots: {
        save: () => new Uint8Array(),
        restore: () => undefined,
        everyEntries: 2,
        ...snapshots,
      },
    });
    while (!server.status().isServing) server.tick();
    return server;
  }

  it('match the log even if the program collects its items before it applies them (Z11)', () => {
    let text = '';
    const storage = new MemoryStorage<string>();
    const options = {
      save: () => Buffer.from(text),
      restore: (bytes: Uint8Array) => void (text = Buffer.from(bytes).toString()),
    };
    const read = (server: ReturnType<typeof alone>) => {
      const items = [...server.takeDecided()];
      for (const item of items) if (item.kind === 'entry') text += item.entry;
      return items.map(({ kind }) => kind);
    };
    const first = alone(options, storage);
    for (const letter of 'abcde') {
      first.append(letter);
      read(first);
    }
    text = '';
    expect([read(alone(options, storage)), text]).toEqual([['snapshot', 'entry'], 'abcde']);
  });

  it('carry an empty state to a joiner, after an early snapshot', () => {
    const first = alone({ everyEntries: Infinity });
    first.append('a');
    first.snapshot();
    expect([...first.takeDecided(), ...first.takeDecided()]).toHaveLength(1);
    const restored: Uint8Array[] = [];
    const joiner = new OmniPaxosConfig({ configurationId: 1, pid: 2, peers: [1] }).build(
      new MemoryStorage<string>(),
      {
        clusterName: 'shop',
        isJoining: true,
        snapshots: { save: () => new Uint8Array(), restore: (bytes) => restored.push(bytes) },
      },
    );
    for (let tick = 0; tick < 200; tick++) {
      const [from, to] = tick % 2 === 0 ? [first, joiner] : [joiner, first];
      from.tick();
      for (const message of from.takeOutgoingMessages()) to.handleIncoming(message);
    }
    expect([...joiner.takeDecided()]).toEqual([{ kind: 'snapshot', nextIdx: 1 }]);
    expect(restored.map(({ length }) => length)).toEqual([0]);
  });

  describe('of a state of 3 MB, with entries of 100 bytes,', () => {
    const newStorage = () => new MemoryStorage<string>({ sizeOf: () => 100 });
    const save = () => new Uint8Array(3_000_000);

    /** Returns the index of each new snapshot, in thousands. */
    function write(
      server: ReturnType<typeof alone>,
      storage: MemoryStorage<string>,
      count: number,
    ) {
      const indices = new Set<number>([storage.state().snapshotIdx]);
      for (let done = 0; done < count; done += 5_000) {
        server.appendAll(Array<string>(5_000).fill('a'));
        // The second call finds the entries applied.
        for (let call = 0; call < 2; call++) Array.from(server.takeDecided());
        indices.add(storage.state().snapshotIdx);
      }
      return [...indices].slice(1).map((idx) => idx / 1_000);
    }

    it.each<[string, Partial<SnapshotOptions>, number[]]>([
      ['wait by default until the log has grown as much', {}, [10, 40]],
      ['keep an explicit interval', { everyEntries: 10_000 }, [10, 20, 30, 40]],
      [
        'wait only for 10,000 entries if the state is small instead',
        { save: () => Uint8Array.of(1) },
        [10, 20, 30, 40],
      ],
    ])('%s', (_, options, expected) => {
      const storage = newStorage();
      const server = alone({ save, everyEntries: undefined, ...options }, storage);
      expect(write(server, storage, 40_000)).toEqual(expected);
    });

    it('count the log from before a restart, and obey a request', () => {
      const storage = newStorage();
      const start = () => alone({ save, everyEntries: undefined }, storage);
      expect(write(start(), storage, 25_000)).toEqual([10]);
      const server = start();
      expect(write(server, storage, 15_000)).toEqual([40]);
      server.append('a');
      Array.from(server.takeDecided());
      server.snapshot();
      Array.from(server.takeDecided());
      expect(storage.state().snapshotIdx).toBe(40_001);
    });
  });

  it('lose no entry if save fails', () => {
    const server = alone({ save: () => 'text' as never });
    server.appendAll(['a', 'b']);
    expect([...server.takeDecided()]).toHaveLength(2);
    server.append('c');
    expect(() => [...server.takeDecided()]).toThrow('return a Uint8Array');
    expect([[...server.takeDecided()], server.getCompactedIdx()]).toMatchObject([
      [{ entry: 'c' }],
      0,
    ]);
  });

  it('cause a warning at the start if save is async', () => {
    alone({});
    expect(warnings).toEqual([]);
    alone({ save: (async () => new Uint8Array()) as never });
    expect(warnings).toEqual([expect.stringContaining('snapshots.save must be synchronous')]);
  });

  it('are checked at the start, and exclude manual compaction', () => {
    expect(() => alone({ restore: async () => undefined })).toThrow('synchronous');
    expect(() => alone({ save: undefined as never })).toThrow('save and restore');
    expect(() => alone({ everyEntries: 0 })).toThrow('everyEntries');
    expect(() => alone({}, new (class extends MemoryStorage<string> {})())).toThrow('saveSnapshot');
    expect(() => new Programs({ clusterName: undefined, everyEntries: 1 }).start(1)).toThrow(
      'clusterName',
    );
    expect(() => alone({}).trim()).toThrow('do not call trim');
    expect(() => alone({}).compact({} as never)).toThrow('do not call compact');
    expect(() => alone({}).installSnapshot(2, {} as never)).toThrow('do not call installSnapshot');
  });
});
