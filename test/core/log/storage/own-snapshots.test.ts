/**
 * A program that embeds the log stores its snapshots beside it. The log is trimmed, a restart
 * begins from the newest snapshot, and a lagging server fetches it from another.
 */

import { beforeEach, describe, expect, it } from 'vitest';

import { OmniPaxosConfig, type OmniPaxos } from '../../../../src/index.ts';
import type { PersistentStorage } from '../../../../src/core/log/storage/index.ts';
import { entry, StorageBench, texts } from '../../../support/storage-bench.ts';

const PIDS = [1, 2, 3];
/** Four entries fill a segment. */
const ENTRY_BYTES = 900;
const SNAPSHOT = '/data/snap/0000000000000003.snap';

const bytesOf = (words: readonly string[]) => new TextEncoder().encode(JSON.stringify(words));
const wordsOf = (bytes: Uint8Array) => JSON.parse(new TextDecoder().decode(bytes)) as string[];

/** A program whose state is the list of all entries. */
class Program {
  readonly bench = new StorageBench();
  readonly pid: number;
  storage!: PersistentStorage<Uint8Array>;
  omniPaxos!: OmniPaxos<Uint8Array>;
  words: string[] = [];

  constructor(pid: number) {
    this.pid = pid;
  }

  async start(): Promise<void> {
    const isNew = !this.bench.fileSystem.list('/').includes('data');
    this.storage = await (isNew ? this.bench.create() : this.bench.open());
    const peers = PIDS.filter((pid) => pid !== this.pid);
    const { pid } = this;
    this.omniPaxos = new OmniPaxosConfig({ configurationId: 1, pid, peers }).build(this.storage);
    const saved = await this.storage.loadSnapshot();
    this.words = saved === undefined ? [] : wordsOf(saved.bytes);
    if (saved !== undefined) this.omniPaxos.compact(saved.info);
  }

  async save(): Promise<void> {
    const { words, omniPaxos, storage } = this;
    omniPaxos.compact(await storage.saveSnapshot(words.length, bytesOf(words)));
  }

  /** One turn of its loop. */
  async turn(programs: ReadonlyMap<number, Program>): Promise<void> {
    const { omniPaxos, storage } = this;
    omniPaxos.tick();
    omniPaxos.durable(await storage.flush());
    for (const message of omniPaxos.takeOutgoingMessages()) {
      programs.get(message.to)?.omniPaxos.handleIncoming(message);
    }
    for (const event of omniPaxos.takeEvents()) {
      if (event.kind !== 'snapshotOffered' || !event.isNeeded) continue;
      const { from, offer } = event;
      const theirs = await programs.get(from)?.storage.loadSnapshot();
      if (theirs?.info.snapshotIdx !== offer.snapshot.snapshotIdx) continue;
      const info = await storage.saveSnapshot(offer.snapshot.snapshotIdx, theirs.bytes);
      expect(info).toEqual(offer.snapshot);
      if (omniPaxos.installSnapshot(from, offer)) this.words = wordsOf(theirs.bytes);
    }
    this.words.push(...texts(omniPaxos.readDecided(this.words.length)));
  }
}

describe('a program that embeds the log', () => {
  it('trims its log, and serves its snapshot to a server that was offline', async () => {
    const programs = new Map(PIDS.map((pid) => [pid, new Program(pid)]));
    for (const program of programs.values()) await program.start();
    const run = async (isDone: () => boolean): Promise<void> => {
      for (let i = 0; !isDone(); i++) {
        expect(i).toBeLessThan(2_000);
        for (const program of programs.values()) await program.turn(programs);
      }
    };
    const leader = () =>
      [...programs.values()].find((p) => p.omniPaxos.getCurrentLeader()?.isReady);
    const write = async (count: number): Promise<void> => {
      await run(() => leader() !== undefined);
      const { omniPaxos, words } = leader()!;
      const length = words.length + count;
      for (let i = words.length; i < length; i++) omniPaxos.append(entry(i, ENTRY_BYTES));
      await run(() => [...programs.values()].every((p) => p.words.length === length));
    };

    await write(4);
    const away = [...programs.values()].find((program) => program !== leader())!;
    programs.delete(away.pid);
    await away.storage.close();
    for (let i = 0; i < 5; i++) {
      await write(20);
      for (const program of programs.values()) await program.save();
    }
    await write(1);
    for (const { bench } of programs.values()) {
      expect(bench.fileSystem.list('/data/log').length).toBeLessThan(10);
      expect(bench.fileSystem.list('/data/snap').length).toBeLessThan(3);
    }

    programs.set(away.pid, away);
    await away.start();
    await write(1);
    expect(away.words).toEqual(Array.from({ length: 106 }, (_, i) => String(i)));
    expect(away.storage.state().snapshotIdx).toBe(104);
  });
});

describe('a snapshot that the owner of a log saves', () => {
  let bench: StorageBench;
  let log: PersistentStorage<Uint8Array>;
  beforeEach(async () => {
    bench = new StorageBench();
    log = await bench.create();
    log.submit([
      { kind: 'appendOnPrefix', fromIdx: 0, entries: [1, 2, 3, 4].map((i) => entry(i)) },
      { kind: 'setDecidedIdx', idx: 4 },
    ]);
    await log.flush();
  });
  const name = () => log.submit([{ kind: 'setSnapshot', snapshotIdx: 3, compactedIdx: 3 }]);

  it.each([0, 1, 3 * 1024 * 1024 + 5])(
    'of %i bytes is read back after a restart',
    async (length) => {
      const bytes = new Uint8Array(length).fill(7);
      const info = await log.saveSnapshot(3, bytes);
      name();
      await log.close();
      log = await bench.open();
      const saved = await log.loadSnapshot();
      expect(saved?.info).toEqual(info);
      expect(Buffer.from(saved!.bytes).equals(bytes)).toBe(true);
    },
  );

  it('is saved one at a time, and may be repeated or outdated, as offers are', async () => {
    expect(await log.loadSnapshot()).toBeUndefined();
    const refused: unknown = expect.objectContaining({ code: 'OMNIKV_INVALID_INPUT' });
    const first = log.saveSnapshot(3, entry('state'));
    await expect(log.saveSnapshot(4, entry('state'))).rejects.toEqual(refused);
    expect(await log.saveSnapshot(3, entry('state'))).toEqual(await first);
    const repeated = log.saveSnapshot(3, entry('state'));
    name();
    await repeated;
    expect(await log.saveSnapshot(3, entry('state'))).toEqual(await first);
    await expect(log.saveSnapshot(3, entry('other'))).rejects.toEqual(refused);
    await expect(log.saveSnapshot(0, entry('state'))).rejects.toEqual(refused);
    await log.saveSnapshot(2, entry('older'));
    expect([log.hasSnapshot(2), (await log.loadSnapshot())?.info]).toEqual([false, await first]);
    await log.saveSnapshot(4, entry('state'));
  });

  it('that is damaged is never returned', async () => {
    await log.saveSnapshot(3, entry('a state of some length'));
    name();
    const { length } = bench.fileSystem.readFile(SNAPSHOT);
    for (let at = 0; at < length; at++) {
      const file = bench.fileSystem.open(SNAPSHOT, 'readWrite');
      const [byte = 0] = file.read(at, 1);
      file.writeSync(Uint8Array.of(byte ^ 1), at);
      await expect(log.loadSnapshot()).rejects.toThrow(/snapshot 3/);
      file.writeSync(Uint8Array.of(byte), at);
      file.close();
    }
    expect(texts([(await log.loadSnapshot())!.bytes])).toEqual(['a state of some length']);
  });

  it('must be saved before the log can be compacted to it', async () => {
    const config = new OmniPaxosConfig({ configurationId: 1, pid: 1, peers: [2, 3] });
    const omniPaxos = config.build(log);
    const info = { snapshotIdx: 3, layout: 1, digest: 0, chunkCount: 1, sizeBytes: 0 };
    expect(() => omniPaxos.compact(info)).toThrow(/save it there first/);
    omniPaxos.compact(await log.saveSnapshot(3, entry('state')));
    expect(omniPaxos.getCompactedIdx()).toBe(3);
  });
});
