/** Backups of `replicate`, and new clusters from a backup or from a survivor (F13). */

import {
  chmodSync,
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';

import { freePorts } from '../../../../bench/ports.ts';
import { issueCredentials } from '../../../../src/index.ts';
import { backupSource } from '../../../../src/features/backup/snapshots/index.ts';
import { ROOT } from '../../../style/sources.ts';
import { pace, until } from '../../../support/until.ts';
import { all, closeAll, list, testNodes, withCode } from './nodes.ts';

const ALONE = { ids: [1] };

function contentsOf(directory: string): readonly unknown[] {
  const paths = readdirSync(directory, { recursive: true }).map((name) =>
    join(directory, String(name)),
  );
  return paths.map((path) => [path, statSync(path).size, statSync(path).mtimeMs]);
}

/** A file with the one item `saved`, whose cluster is gone. */
async function withBackup() {
  const nodes = testNodes();
  const node = await nodes.start('source', 1, ALONE);
  await node.submit('saved');
  const restoreFrom = nodes.path('backup');
  await node.backup(restoreFrom);
  await node.submit('later');
  await node.close();
  return { ...nodes, restoreFrom };
}

describe('a backup', () => {
  it('holds a prefix with every finished command, and starts a cluster that can grow and restart', async () => {
    const { path, start, startThree } = testNodes();
    const old = await startThree('old');
    const joined = await start('old', 4, { ids: [1, 4] });
    await old[0].reconfigure([1, 2, 3, 4]);
    await old[0].submit('é'.repeat(400_000));
    const written: string[] = [];
    const done = new AbortController();
    let lastIndex = 0;
    const writing = (async () => {
      for (; !done.signal.aborted; await pace()) {
        lastIndex = await old[0].submit(`${written.length}`);
        written.push(`${written.length}`);
      }
    })();
    const finishedCount = await until(() => written.length > 5 && written.length, 'some writes');
    const restoreFrom = path('backup');
    const { sizeBytes } = await old[1].backup(restoreFrom);
    expect(statSync(restoreFrom)).toMatchObject({ size: sizeBytes, mode: 0o100600 });
    await expect(old[1].backup(restoreFrom)).rejects.toMatchObject(
      withCode('OMNIKV_IO', 'already exists'),
    );
    done.abort();
    await writing;
    await closeAll([...old, joined]);

    const nodes = await startThree('new', { restoreFrom });
    const items = await nodes[0].read((state) => state.slice(1));
    expect(items.length).toBeGreaterThanOrEqual(finishedCount);
    expect(items).toEqual(written.slice(0, items.length));
    expect(nodes[0].members).toEqual([1, 2, 3]);
    // An index that served as an id or a fence is never given out again (D39).
    expect(await nodes[1].submit('new')).toBeGreaterThan(lastIndex);

    const four = await start('new', 4, { ids: [2, 4] });
    await four.reconfigure([1, 2, 4]);
    // The others may have decided the change, and node 1 must know of node 4 to restart with it.
    await until(() => nodes[0].members.includes(4), 'node 1 to learn of the change');
    await closeAll([...nodes, four]);
    const again = await Promise.all([
      start('new', 1, { restoreFrom }),
      start('new', 4, { ids: [2, 4] }),
    ]);
    expect(await again[1].read((state) => state.slice(1))).toEqual([...items, 'new']);
  });

  it('is rejected before anything is created if it is damaged, missing or of another machine', async () => {
    const { path, start, restoreFrom } = await withBackup();
    const bytes = readFileSync(restoreFrom);
    writeFileSync(path('short'), bytes.subarray(0, -1));
    writeFileSync(path('empty'), '');
    writeFileSync(path('flipped'), bytes.with(bytes.indexOf('saved'), 0));
    for (const [name, code] of [
      ['short', 'OMNIKV_CORRUPT_DATA'],
      ['empty', 'OMNIKV_CORRUPT_DATA'],
      ['flipped', 'OMNIKV_CORRUPT_DATA'],
      ['none', 'OMNIKV_DATA_MISSING'],
      ['run', 'OMNIKV_DATA_MISSING'],
    ] as const) {
      await expect(start('new', 1, { restoreFrom: path(name) })).rejects.toMatchObject(
        withCode(code),
      );
    }
    const machine = { ...list, name: 'other/1' };
    const wrong = withCode('OMNIKV_WRONG_MACHINE', 'list/1');
    for (const source of [restoreFrom, path('source/1')])
      await expect(start('new', 1, { restoreFrom: source, machine })).rejects.toMatchObject(wrong);
    await expect(backupSource(restoreFrom)).rejects.toMatchObject(wrong);
    expect(existsSync(path('new'))).toBe(false);
  });

  it('neither replaces the data of a directory nor is ignored there', async () => {
    const { path, start, restoreFrom } = await withBackup();
    const used = withCode('OMNIKV_STORAGE_EXISTS', 'was not restored from');
    await expect(start('source', 1, { ...ALONE, restoreFrom })).rejects.toMatchObject(used);
    await (await start('new', 1, { ...ALONE, restoreFrom })).close();
    await expect(
      start('new', 1, { ...ALONE, restoreFrom: path('source/1') }),
    ).rejects.toMatchObject(used);
    expect(await (await start('source', 1, ALONE)).read(all)).toEqual(['saved', 'later']);
  });

  it('is restored again after a crash between the founding and the first snapshot', async () => {
    const { path, start, restoreFrom } = await withBackup();
    const waiting = start('new', 1, { signal: AbortSignal.abort() });
    await expect(waiting).rejects.toMatchObject(withCode('OMNIKV_ABORTED'));
    cpSync(path('new/1/data'), path('unused'), { recursive: true });
    await (await start('new', 1, { ...ALONE, restoreFrom })).close();
    rmSync(path('new/1/data'), { recursive: true });
    cpSync(path('unused'), path('new/1/data'), { recursive: true });
    await expect(start('new', 1, ALONE)).rejects.toMatchObject(
      withCode('OMNIKV_DATA_MISSING', 'not finished'),
    );
    expect(await (await start('new', 1, { ...ALONE, restoreFrom })).read(all)).toEqual(['saved']);
  });

  it('and a restored directory keep opening in the format that first had them', async () => {
    const { path, start } = testNodes();
    const fixture = join(ROOT, 'test/fixtures/machine-restored');
    cpSync(join(fixture, 'node'), path('old/1'), { recursive: true });
    chmodSync(path('old/1/data'), 0o700);
    const restoreFrom = join(fixture, 'list.backup');
    const node = await start('old', 1, { ...ALONE, restoreFrom });
    expect(await node.read(all)).toEqual(['saved', 'restored']);
    const other = await start('new', 1, { ...ALONE, network: 'other', restoreFrom });
    expect(await other.read(all)).toEqual(['saved']);
  });
});

describe('a survivor', () => {
  it('gives its snapshot and log to a new cluster, without a rejected command, and stays unchanged', async () => {
    const { path, start, startThree } = testNodes();
    const picky: typeof list = {
      ...list,
      apply(items, item, context) {
        if (item === 'rejected') throw new Error('not this one');
        return list.apply(items, item, context);
      },
    };
    const old = await startThree('old', { machine: picky });
    for (let n = 0; n < 10; n++) await old[0].submit('big'.padEnd(1_000_000));
    const hasSnapshot = () =>
      readdirSync(path('old/3/data/snap')).some((name) => name.endsWith('.snap'));
    await until(hasSnapshot, 'a snapshot');
    await expect(old[0].submit('rejected')).rejects.toThrow('not this one');
    await old[0].submit('last');
    const items = await old[2].read(all);
    await closeAll(old.slice(0, 2));
    const restoreFrom = path('old/3');
    await expect(start('new', 1, { restoreFrom })).rejects.toMatchObject(
      withCode('OMNIKV_DATA_IN_USE'),
    );
    await old[2].close();
    cpSync(restoreFrom, path('copy'), { recursive: true });
    const before = contentsOf(restoreFrom);
    const nodes = await startThree('new', (id) => ({
      restoreFrom: id === 2 ? path('copy') : restoreFrom,
    }));
    for (const node of nodes) expect(await node.read(all)).toEqual(items);
    expect(contentsOf(restoreFrom)).toEqual(before);
    await nodes[2].close();
    await expect(start('old', 3)).rejects.toMatchObject(withCode('OMNIKV_WRONG_CLUSTER'));
  });

  it('that still runs at one of the addresses stops a restore', async () => {
    const { start, startThree, restoreFrom } = await withBackup();
    await closeAll((await startThree('old')).slice(0, 2));
    await expect(start('new', 1, { restoreFrom })).rejects.toMatchObject(
      withCode('OMNIKV_WRONG_CLUSTER', 'node 3 runs in a cluster that was not restored'),
    );
  });

  it.each(['sockets', 'TLS'])(
    'that keeps dialling over %s has no part in the new cluster',
    async (kind) => {
      const { path, start, startThree } = testNodes();
      const ports = await freePorts(5);
      if (kind === 'TLS') await issueCredentials(path('tls'), [1, 2, 3, 4]);
      const address = (n: number) =>
        kind === 'TLS' ? `127.0.0.1:${ports[n - 1]}` : path(`${n}.sock`);
      const over = (id: number, peers: Record<number, string>) => ({
        peers,
        credentials: kind === 'TLS' ? path(`tls/node${id}.pem`) : undefined,
      });
      const oldPeers = { 1: address(1), 2: address(2), 3: address(3) };
      const [one, two, survivor] = await startThree('old', (id) => over(id, oldPeers));
      await one.submit('saved');
      await one.backup(path('backup'));
      await closeAll([one, two]);

      const events: unknown[] = [];
      const log = (event: string, fields: unknown) => void events.push([event, fields]);
      const peers = { ...oldPeers, 3: address(5) };
      const more = { restoreFrom: path('backup'), logger: { info: log, warn: log, error: log } };
      const nodes = await startThree('new', (id) => ({ ...over(id, peers), ...more }));
      await until(
        () => JSON.stringify(events).includes('wrongCluster'),
        'the old node is rejected',
      );
      const short = { deadlineMs: 500 };
      await Promise.all(
        [
          survivor.submit('stray', short),
          survivor.read(all, short),
          survivor.reconfigure([1, 2, 3], short),
        ].map((call) => expect(call).rejects.toThrow()),
      );
      const four = await start('new', 4, over(4, { 1: address(1), 4: address(4) }));
      await four.reconfigure([1, 2, 4]);
      await nodes[0].submit('new');
      expect(await four.read(all)).toEqual(['saved', 'new']);
    },
  );
});
