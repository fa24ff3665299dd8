import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import {
  archiveSource,
  backupOf,
  checkArchive,
  latestUsers,
  openCatalog,
  searchArchive,
} from '../../../../src/features/backup/archive/index.ts';
import type { Change } from '../../../../src/features/backup/archive/read/search.ts';
import { readOpenSnapshot } from '../../../../src/features/backup/snapshots/read-snapshot.ts';
import { createKeyFile, readKeyFile } from '../../../../src/features/backup/object-store/index.ts';
import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { sweep } from '../../../support/sweep.ts';
import { ArchivedWorld, restored, START_MS } from './archived-world.ts';

const at = (timeMs: number) => ({ kind: 'at', timeMs }) as const;
const before = (idx: number) => ({ kind: 'before', idx }) as const;

function newWorld(): ArchivedWorld {
  const world = new ArchivedWorld();
  onTestFinished(() => world.dispose());
  return world;
}

function filesOf(directory: string): Record<string, Buffer> {
  // Only the name of the retention's record counts.
  const names = readdirSync(directory).filter((name) => !/^(?:writer\.lock$|\.keep-)/.test(name));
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
      second('INCR k', 'HSET brief a 1', 'DEL brief');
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

  async function search(key: string | undefined): Promise<Change[]> {
    const changes: Change[] = [];
    const catalog = await openCatalog(cluster.directory);
    await searchArchive(catalog, { key, fromIdx: 0, toIdx: Infinity }, (change) =>
      changes.push(change),
    );
    return changes;
  }

  it('finds the flush without the name of a key', async () => {
    expect(await search(undefined)).toEqual([{ ...(await search('k'))[4], credential: 'local' }]);
  });

  it('lists the changes of a key, and the state before its flush has the key', async () => {
    const changes = await search('k');
    expect(changes.map(({ timeMs, change }) => `${(timeMs - START_MS) / 1_000} ${change}`)).toEqual(
      ['1 created', '2 changed', '3 ttl', '4 changed', '6 flushed', '7 created'],
    );
    const { store } = await restored(cluster.directory, before(changes[4]!.index));
    expect([store.keyCount, store.redis.keyCount]).toEqual([1, 2]);
  });

  it('lists a key that one entry creates and deletes (G53)', async () => {
    expect(await search('brief')).toMatchObject([{ change: 'deleted' }]);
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

  it('names an object that is cut short or damaged, or restores the right state (Y4)', async () => {
    const directory = copy();
    for (const [name, bytes] of Object.entries(filesOf(directory))) {
      const path = join(directory, name);
      const step = Math.ceil(bytes.length / sweep({ part: 2, whole: 50 }));
      // No checksum covers the 10 bytes of the gzip header, which hold no data.
      for (let offset = bytes.length - 1; offset >= 10; offset -= step) {
        writeFileSync(path, bytes.subarray(0, offset));
        await expectNamedOrRight(directory, name);
        writeFileSync(
          path,
          bytes.map((byte, n) => (n === offset ? byte ^ 0xff : byte)),
        );
        await expectNamedOrRight(directory, name);
        expect((await checkArchive(await openCatalog(directory), true)).join()).toContain(name);
      }
      writeFileSync(path, bytes);
    }
  });

  it('does not pass over a lost object, and says how to go on without the latest users', async () => {
    const directory = copy();
    const { logs } = (await openCatalog(directory)).contents;
    rmSync(join(directory, logs.find(({ firstIdx, endIdx }) => endIdx > firstIdx)!.name));
    await expect(restored(directory)).rejects.toMatchObject({ code: 'OMNIKV_CORRUPT_DATA' });
    await expect(
      latestUsers(await openCatalog(directory), { kind: 'latest' }),
    ).rejects.toMatchObject({
      message: expect.stringMatching(/^--keep-users needs the latest state: .* are missing/),
      suggestions: expect.arrayContaining([expect.stringContaining('Omit --keep-users')]),
    });
  });

  it('is private to its owner', () => {
    const paths = readdirSync(cluster.directory).map((name) => join(cluster.directory, name));
    for (const path of [cluster.directory, ...paths]) expect(statSync(path).mode & 0o077).toBe(0);
  });
});

describe('the archiver', () => {
  it('exports a value above 3 MiB', async () => {
    const cluster = newWorld();
    await cluster.follow(() => cluster.world.write('SETRANGE large 3200000 x'));
    const source = await archiveSource(await openCatalog(cluster.directory), { kind: 'latest' });
    const { file, name } = await backupOf(source, 'backup');
    onTestFinished(() => file.close());
    const kinds = Array.from(readOpenSnapshot(file, name), ({ part }) => part.kind);
    expect(kinds.filter((kind) => kind === 'redisKeys')).toHaveLength(1);
  });

  it('never mixes encrypted and plain objects', async () => {
    const cluster = newWorld();
    const [keyFile, location] = [join(cluster.root, 'key'), join(cluster.root, 'encrypted')];
    await createKeyFile(keyFile);
    const key = await readKeyFile(keyFile);
    await cluster.follow();
    await cluster.follow(() => cluster.put('k', '1'), { location, key });
    for (const wrong of [{ key }, { location }])
      await expect(cluster.follow(undefined, wrong)).rejects.toMatchObject({
        code: 'OMNIKV_KEY_FILE',
      });
    expect(await checkArchive(await openCatalog(location, key), true)).toEqual([]);
  });

  it('stops when it is revoked', async () => {
    const cluster = newWorld();
    const readLog = (): never => {
      throw new OmnikvError('OMNIKV_NOT_ALLOWED', 'revoked');
    };
    const following = cluster.follow(undefined, { cluster: { ...cluster.cluster, readLog } });
    await expect(following).rejects.toThrow('revoked');
  });

  it('rejects a second writer, another cluster and a foreign directory', async () => {
    const cluster = newWorld();
    await cluster.follow(async () => {
      cluster.put('k', '1');
      await expect(cluster.follow()).rejects.toMatchObject({ code: 'OMNIKV_DATA_IN_USE' });
    });
    const other = { ...cluster.cluster, clusterId: 'f'.repeat(32) };
    await expect(cluster.follow(undefined, { cluster: other })).rejects.toThrow('another cluster');
    const foreign = newWorld();
    mkdirSync(foreign.directory);
    writeFileSync(join(foreign.directory, 'notes.txt'), '');
    await expect(foreign.follow()).rejects.toThrow('it contains notes.txt');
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
    const latest = await latestUsers(await openCatalog(cluster.directory), { kind: 'latest' });
    expect(latest).toMatchObject({ users: [{ name: 'new' }], warnings: [] });
  });

  it('warns, and fails the check, while the last history has no snapshot', async () => {
    const cluster = newWorld();
    await cluster.follow(() => cluster.put('k', '1'));
    await cluster.follow(undefined, { cluster: newWorld().cluster, onDivergence: () => undefined });
    for (const name of readdirSync(cluster.directory)) {
      if (name.startsWith('000002') && !name.includes('early'))
        rmSync(join(cluster.directory, name));
    }
    const catalog = await openCatalog(cluster.directory);
    const warnings = [expect.stringContaining('no snapshot follows the gap')];
    expect(await restored(cluster.directory)).toMatchObject({ state: cluster.state, warnings });
    expect(await latestUsers(catalog, { kind: 'latest' })).toMatchObject({ warnings });
    expect(await checkArchive(catalog, true)).toEqual(warnings);
  });
});
