import { once } from 'node:events';
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { readCatalog } from '../../../src/core/tools/archive/catalog.js';
import { pathOf } from '../../../src/core/tools/archive/format.js';
import {
  checkArchive,
  findKeyChanges,
  latestUsers,
} from '../../../src/core/tools/archive/index.js';
import { LogWriter } from '../../../src/core/tools/archive/log-writer.js';
import { prune } from '../../../src/core/tools/archive/prune.js';
import { OmnikvError } from '../../../src/core/base/errors.js';
import { sweep } from '../../support/sweep.js';
import { until } from '../../support/until.js';
import { ArchivedWorld, restored, START_MS } from './archived-world.js';

const SMALL_LOG = { pointBytes: 4_096, keptBytes: 1_024 };
const at = (timeMs: number) => ({ kind: 'at', timeMs }) as const;
const before = (idx: number) => ({ kind: 'before', idx }) as const;

function newWorld(distances?: typeof SMALL_LOG): ArchivedWorld {
  const world = new ArchivedWorld(distances);
  onTestFinished(() => world.dispose());
  return world;
}

function filesOf(directory: string): Record<string, Buffer> {
  const names = readdirSync(directory).filter((name) => name !== 'writer.lock');
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(directory, name))]));
}

describe('an archive of three writers', () => {
  let cluster: ArchivedWorld;
  /** The state at the start of each second. */
  const states: ArchivedWorld['state'][] = [];
  let copyCount = 0;
  const copy = (): string => {
    const path = join(cluster.root, `copy${++copyCount}`);
    cpSync(cluster.directory, path, { recursive: true });
    return path;
  };
  const second = (...lines: string[]): void => {
    cluster.wallMs = START_MS + states.length * 1_000;
    states.push(cluster.state);
    cluster.world.write(...lines);
  };

  beforeAll(async () => {
    cluster = new ArchivedWorld();
    await cluster.follow(() => {
      states.push(cluster.state);
      second('SET k 1', 'RPUSH list a');
      second('INCR k');
    });
    second('PEXPIRE k 900000');
    cluster.world.crash(cluster.world.leader.pid);
    cluster.world.elect();
    await cluster.follow(() => {
      second('DEL k', `HSET k big ${'v'.repeat(3_000)}`);
      second('SET other 1');
    });
    await cluster.follow(() => {
      second('FLUSHALL');
      second('SET k new');
      cluster.wallMs += 60_000;
    });
  });
  afterAll(() => cluster.dispose());

  it('has the exact state of every second, across an election', async () => {
    for (let n = 1; n < states.length; n++) {
      const { state } = await restored(cluster.directory, at(START_MS + n * 1_000));
      expect(state).toEqual(states[n]);
    }
    expect((await restored(cluster.directory)).state).toEqual(cluster.state);
    expect((await restored(cluster.directory, at(cluster.wallMs))).state).toEqual(cluster.state);
  });

  it('has no part of a command whose commit is not included (G20)', async () => {
    const commitIdx = states[5]!.idx - 1;
    expect(cluster.commands(commitIdx - 2).slice(0, 3)).toMatchObject([
      { kind: 'part' },
      { kind: 'part' },
      { kind: 'effects' },
    ]);
    for (const idx of [commitIdx - 1, commitIdx, commitIdx + 1]) {
      const { store } = await restored(cluster.directory, before(idx));
      expect(store.wrongTypeOf('k') !== undefined).toBe(idx > commitIdx);
      expect(store.get('k') === undefined).toBe(idx > commitIdx);
    }
  });

  it('lists the changes of a key, and the state before its flush has the key', async () => {
    const changes: { index: number; timeMs: number; change: string }[] = [];
    const search = { key: 'k', fromIdx: 0, toIdx: Infinity, onChange: changes.push.bind(changes) };
    await findKeyChanges(readCatalog(cluster.directory), search);
    expect(changes.map(({ timeMs, change }) => `${(timeMs - START_MS) / 1_000} ${change}`)).toEqual(
      ['1 created', '2 changed', '3 ttl', '4 changed', '6 flushed', '7 created'],
    );
    const { store } = await restored(cluster.directory, before(changes[4]!.index));
    expect([store.keyCount, store.redis.keyCount]).toEqual([1, 2]);
  });

  it('rejects a moment outside it with its range', async () => {
    const range = `2026-01-01T00:00:00.001Z to 2026-01-01T00:01:07.000Z (index 3 to ${cluster.state.idx})`;
    for (const moment of [at(START_MS), at(cluster.wallMs + 1), before(2), before(1e6)]) {
      await expect(restored(cluster.directory, moment)).rejects.toMatchObject({
        code: 'OMNIKV_NOT_ARCHIVED',
        suggestions: [`the archive has ${range}`],
      });
    }
  });

  /** Either outcome is allowed, but an older state without the file's name is not. */
  async function expectNamedOrRight(directory: string, name: string): Promise<void> {
    const moments = [at(START_MS + 3_000), at(START_MS + 5_000), { kind: 'latest' } as const];
    for (const [n, moment] of moments.entries()) {
      const outcome = await restored(directory, moment).catch((error: unknown) => error);
      if (outcome instanceof OmnikvError) {
        expect([outcome.message, ...outcome.suggestions].join()).toContain(name);
      } else expect(outcome).toMatchObject({ state: [states[3], states[5], cluster.state][n] });
    }
  }

  it('names a file that is missing, cut short or damaged, or restores the right state (Y4)', async () => {
    const directory = copy();
    for (const [name, bytes] of Object.entries(filesOf(directory))) {
      const path = join(directory, name);
      rmSync(path);
      await expectNamedOrRight(directory, name);
      const step = Math.ceil(bytes.length / sweep({ part: 4, whole: 200 }));
      for (let offset = bytes.length - 1; offset >= 0; offset -= step) {
        writeFileSync(path, bytes.subarray(0, offset));
        await expectNamedOrRight(directory, name);
        writeFileSync(
          path,
          bytes.map((byte, n) => (n === offset ? byte ^ 0x10 : byte)),
        );
        await expectNamedOrRight(directory, name);
        expect((await checkArchive(readCatalog(directory))).join()).toContain(name);
      }
      writeFileSync(path, bytes);
    }
  });

  it('does not pass over a log file that is lost with its end file', async () => {
    const directory = copy();
    const { snapshots, segments } = readCatalog(directory);
    for (const { idx } of snapshots.slice(1)) rmSync(pathOf(directory, 'snapshot', idx));
    const { firstIdx } = segments[1]!;
    for (const kind of ['log', 'end'] as const) rmSync(pathOf(directory, kind, firstIdx));
    await expect(restored(directory)).rejects.toMatchObject({ code: 'OMNIKV_CORRUPT_DATA' });
  });

  it('is private to its owner', () => {
    const paths = readdirSync(cluster.directory).map((name) => join(cluster.directory, name));
    for (const path of [cluster.directory, ...paths]) expect(statSync(path).mode & 0o077).toBe(0);
  });
});

describe('the archiver', () => {
  it('leaves a copy that restores, whenever each file was read (Y3)', async () => {
    const cluster = newWorld();
    const [early, late] = [join(cluster.root, 'early'), join(cluster.root, 'late')];
    const states = new Map<number, string>();
    await cluster.follow(async () => {
      for (const directory of [early, late]) {
        cluster.put('k', directory);
        states.set(cluster.state.idx, cluster.state.digest);
        await cluster.caughtUp();
        cpSync(cluster.directory, directory, { recursive: true });
      }
    });
    const { firstIdx } = readCatalog(late).segments.at(-1)!;
    const [log, end] = [pathOf(late, 'log', firstIdx), pathOf(late, 'end', firstIdx)];
    const [lateEnd, earlyBytes] = [
      readFileSync(end),
      statSync(pathOf(early, 'log', firstIdx)).size,
    ];
    cpSync(pathOf(early, 'end', firstIdx), end);
    expect(await restored(late)).toMatchObject({ state: cluster.state, warnings: [] });
    writeFileSync(end, lateEnd);
    for (let size = statSync(log).size - 1; size >= earlyBytes; size -= 7) {
      truncateSync(log, size);
      const { state, warnings } = await restored(late);
      expect([state.idx, state.digest]).toEqual([...states][0]);
      expect(warnings).toEqual([expect.stringContaining(`${log} ends too early`)]);
    }
  });

  it('continues after a torn write, and never changes a complete file', async () => {
    const cluster = newWorld();
    const killed = join(cluster.root, 'killed');
    await cluster.follow(async () => {
      cluster.put('k', '1');
      await cluster.caughtUp();
      cpSync(cluster.directory, killed, { recursive: true });
    });
    rmSync(cluster.directory, { recursive: true });
    rmSync(join(killed, 'writer.lock'), { recursive: true });
    cpSync(killed, cluster.directory, { recursive: true });
    const { firstIdx } = readCatalog(killed).segments.at(-1)!;
    appendFileSync(pathOf(cluster.directory, 'log', firstIdx), Buffer.alloc(40));
    writeFileSync(join(cluster.directory, 'incoming.tmp'), 'half a snapshot');
    await cluster.follow(() => cluster.put('k', '2'));
    const complete = filesOf(cluster.directory);
    await cluster.follow(() => cluster.put('k', '3'));
    expect(filesOf(cluster.directory)).toMatchObject(complete);
    expect(await restored(cluster.directory)).toMatchObject({ state: cluster.state, warnings: [] });
    expect(readCatalog(cluster.directory).ranges).toHaveLength(1);
  });

  it('does not grow while the cluster is idle, but extends its range', async () => {
    const cluster = newWorld();
    const sizes = () =>
      Object.entries(filesOf(cluster.directory)).map(([name, { length }]) => [name, length]);
    await cluster.follow();
    const first = sizes();
    for (let start = 0; start < 2; start++) {
      await cluster.follow(
        async () => {
          cluster.wallMs += 86_400_000;
          await cluster.caughtUp();
        },
        { keepMs: 1_000 },
      );
    }
    expect(sizes()).toEqual(first);
    expect((await restored(cluster.directory, at(cluster.wallMs))).state).toEqual(cluster.state);
    expect(cluster.reportCount).toBeGreaterThanOrEqual(3);
  });

  it('reports a gap, and continues from a new snapshot (Y2)', async () => {
    const cluster = newWorld(SMALL_LOG);
    await cluster.follow(() => void (cluster.wallMs += 1_000));
    const early = cluster.state;
    for (let n = 0; n < 20; n++) {
      cluster.wallMs += 1_000;
      cluster.put('k', 'v'.repeat(1_000));
      cluster.world.ticks(5);
    }
    await cluster.follow();
    const gap = {
      kind: 'gap',
      fromIdx: early.idx,
      toIdx: cluster.state.idx,
      sinceMs: START_MS + 1_000,
    };
    expect(cluster.events).toContainEqual(gap);
    expect((await restored(cluster.directory)).state).toEqual(cluster.state);
    expect((await restored(cluster.directory, at(START_MS + 1_000))).state).toEqual(early);
    const inGap = restored(cluster.directory, at(START_MS + 5_000));
    await expect(inGap).rejects.toThrow('is in a gap');
    await expect(inGap).rejects.toHaveProperty('suggestions.length', 2);
    const snapshot = pathOf(cluster.directory, 'snapshot', cluster.state.idx);
    rmSync(snapshot);
    await expect(restored(cluster.directory)).rejects.toThrow(`${snapshot} is missing`);
  });

  it('replaces a damaged snapshot when it starts', async () => {
    const cluster = newWorld();
    await cluster.follow();
    const path = pathOf(cluster.directory, 'snapshot', cluster.state.idx);
    truncateSync(path, statSync(path).size - 8);
    await cluster.follow();
    expect(cluster.events).toContainEqual({
      kind: 'problem',
      message: expect.stringContaining(path),
    });
    expect((await restored(cluster.directory)).state).toEqual(cluster.state);
  });

  it('outlasts an outage and reports it once, but stops when it is revoked', async () => {
    const cluster = newWorld();
    let failedCount = 0;
    let failure: OmnikvError | undefined;
    const readLog: typeof cluster.cluster.readLog = (...args) => {
      if (failure === undefined) return cluster.cluster.readLog(...args);
      failedCount += 1;
      return Promise.reject(failure);
    };
    const following = cluster.follow(
      async () => {
        failure = new OmnikvError('OMNIKV_NO_QUORUM', 'no leader');
        await until(() => cluster.events.at(-1)?.kind === 'problem', 'the report');
        await until(() => failedCount >= 3, 'further attempts');
        failure = undefined;
        await until(() => cluster.events.at(-1)?.kind === 'current', 'the recovery');
        failure = new OmnikvError('OMNIKV_NOT_ALLOWED', 'revoked');
        await until(() => !readdirSync(cluster.directory).includes('writer.lock'), 'the end');
      },
      { cluster: { ...cluster.cluster, readLog } },
    );
    await expect(following).rejects.toThrow('revoked');
    expect(cluster.events.filter(({ kind }) => kind === 'problem')).toHaveLength(1);
  });

  it('rejects a second writer, another cluster, an older log and a foreign directory', async () => {
    const cluster = newWorld();
    await cluster.follow(async () => {
      cluster.put('k', '1');
      await expect(cluster.follow()).rejects.toMatchObject({ code: 'OMNIKV_DATA_IN_USE' });
    });
    const other = { ...cluster.cluster, clusterId: 'f'.repeat(32) };
    await expect(cluster.follow(undefined, { cluster: other })).rejects.toThrow('another cluster');
    const older = newWorld();
    await expect(cluster.follow(undefined, { cluster: older.cluster })).rejects.toThrow('log ends');
    mkdirSync(older.directory);
    writeFileSync(join(older.directory, 'notes.txt'), '');
    await expect(older.follow()).rejects.toThrow('it contains notes.txt');
  });

  it('supplies the users of the latest state', async () => {
    const cluster = newWorld();
    const change = (operation: Parameters<typeof cluster.world.leader.write>[0]) =>
      cluster.world.answer(cluster.world.leader, cluster.world.leader.write(operation));
    await cluster.follow(() => {
      for (const name of ['old', 'new']) {
        const user = { role: 'writer', name, prefix: '', db: undefined } as const;
        change({
          kind: 'access',
          change: { kind: 'password', user, passwordHash: '0'.repeat(64), nowMs: 0 },
        });
      }
      change({ kind: 'access', change: { kind: 'revoke', name: 'old' } });
    });
    const latest = await latestUsers(readCatalog(cluster.directory));
    expect(latest).toMatchObject({ users: [{ name: 'new' }], warnings: [] });
  });

  it('says how to go on if the users of the latest state cannot be read', async () => {
    const cluster = newWorld();
    await cluster.follow(() => cluster.put('k', '1'));
    const { firstIdx } = readCatalog(cluster.directory).segments.at(-1)!;
    rmSync(pathOf(cluster.directory, 'log', firstIdx));
    await expect(latestUsers(readCatalog(cluster.directory))).rejects.toMatchObject({
      message: expect.stringMatching(/^--keep-users needs the latest state: .*\.log is missing$/),
      suggestions: expect.arrayContaining([expect.stringContaining('Omit --keep-users')]),
    });
  });

  it('warns that the users are older than the log if no snapshot follows a gap', async () => {
    const cluster = newWorld();
    await cluster.follow();
    const { directory } = cluster;
    const start = { directory, clusterId: cluster.cluster.clusterId, untilMs: 0, snapshotIdx: 0 };
    new LogWriter({ ...start, idx: 1_000 }).close();
    const { warnings } = await latestUsers(readCatalog(directory));
    expect(warnings).toEqual([expect.stringContaining('revoked since then')]);
  });

  it('knows when a gap began, although a full disk has left empty files', async () => {
    const cluster = newWorld(SMALL_LOG);
    await cluster.follow(() => cluster.put('k', '1'));
    for (const kind of ['log', 'end'] as const)
      writeFileSync(pathOf(cluster.directory, kind, cluster.state.idx), '');
    for (let n = 0; n < 20; n++) {
      cluster.put('k', 'v'.repeat(1_000));
      cluster.world.ticks(5);
    }
    await cluster.follow();
    expect(cluster.events.find(({ kind }) => kind === 'gap')).toMatchObject({ sinceMs: START_MS });
    expect(await restored(cluster.directory)).toMatchObject({ state: cluster.state, warnings: [] });
  });

  it('fetches no further entries once it has lost its lock', async () => {
    const cluster = newWorld();
    let stage: 'following' | 'suspended' | 'woken' = 'following';
    let lateCount = 0;
    const readLog: typeof cluster.cluster.readLog = async (fromIdx, signal) => {
      if (stage === 'woken') lateCount += 1;
      if (stage === 'suspended') {
        rmSync(join(cluster.directory, 'writer.lock'), { recursive: true });
        await once(signal, 'abort');
        stage = 'woken';
        signal.throwIfAborted();
      }
      return await cluster.cluster.readLog(fromIdx, signal);
    };
    const suspend = async () => {
      stage = 'suspended';
      await until(() => stage === 'woken', 'the loss of the lock');
    };
    const following = cluster.follow(suspend, { cluster: { ...cluster.cluster, readLog } });
    await expect(following).rejects.toThrow('lost its lock');
    expect(lateCount).toBe(0);
  });
});

describe('pruning (Y5)', () => {
  /** Has a snapshot after the write of each of four hours. */
  async function fourHours() {
    const cluster = newWorld();
    const states: ArchivedWorld['state'][] = [];
    for (let hour = 0; hour < 4; hour++) {
      cluster.wallMs = START_MS + hour * 3_600_000;
      cluster.put('k', String(hour));
      states.push(cluster.state);
      const hasSnapshot = () => readCatalog(cluster.directory).snapshots.length > hour;
      await cluster.follow(() => until(hasSnapshot, 'a snapshot'));
    }
    return { cluster, states, directory: cluster.directory };
  }

  it('keeps every state of the kept time, and always the latest', async () => {
    const { cluster, states, directory } = await fourHours();
    await prune(directory, { keepMs: 5_400_000, nowMs: cluster.wallMs });
    expect(readCatalog(directory).snapshots).toHaveLength(3);
    expect((await restored(directory, at(cluster.wallMs - 5_400_000))).state).toEqual(states[1]);
    await prune(directory, { keepMs: 5_400_000, nowMs: Infinity });
    expect(readCatalog(directory).snapshots).toHaveLength(3);
    cluster.wallMs += 10_000;
    await cluster.follow();
    await prune(directory, { keepMs: 1_000, nowMs: Infinity });
    expect(readdirSync(directory)).toHaveLength(3);
    expect(await restored(directory)).toMatchObject({ state: cluster.state, warnings: [] });
  });

  it('deletes nothing if the snapshot that would remain is damaged', async () => {
    const { cluster, states, directory } = await fourHours();
    const path = pathOf(directory, 'snapshot', states[2]!.idx);
    truncateSync(path, statSync(path).size - 8);
    const names = readdirSync(directory);
    expect(await prune(directory, { keepMs: 1_000, nowMs: cluster.wallMs })).toContain(path);
    expect(readdirSync(directory)).toEqual(names);
  });
});
