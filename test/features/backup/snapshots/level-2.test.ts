/** The files of a cluster at feature level 2 keep opening, and restore and export treat its TTLs and locks correctly. */

import { cpSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { recordsOfLine } from '../../../../src/features/transfer/cli/import-lines.ts';
import { sortRecords } from '../../../../src/features/transfer/import/sort-records.ts';
import { ageingOf } from '../../../../src/features/backup/snapshots/ageing.ts';
import {
  backupSource,
  nodeSource,
  openBackup,
  restoreCluster,
  verifyFiles,
} from '../../../../src/features/backup/snapshots/index.ts';
import type { StateSource } from '../../../../src/features/backup/snapshots/state-source.ts';
import { Input } from '../../../../src/core/files/index.ts';
import {
  stageImport,
  writeExport,
  type KeyRecord,
} from '../../../../src/features/transfer/formats/index.ts';
import { timeLeftMs } from '../../../../src/core/store/kv/model/expiry.ts';
import { nodeFileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import { ROOT } from '../../../style/sources.ts';
import { CLUSTER_FEATURES } from '../../../../src/features/cluster.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';
import { load } from './recorded-state.ts';

const FIXTURE = join(ROOT, 'test/fixtures/level-2');
const BACKUP = join(FIXTURE, 'state.backup');
const DIGEST = 'a99e0c95ab5b98ee';
/** The wall time of the fixture's last clock entry. */
const WALL_MS = Date.UTC(2026, 0, 1);
const HOUR_MS = 3_600_000;

let root: string;
beforeEach(() => void (root = testDirectory()));

function copyOfNode(): string {
  const path = join(root, 'node1');
  cpSync(join(FIXTURE, 'node1'), path, { recursive: true });
  return path;
}

it('the snapshot and log of a node, and its backup, have the recorded digest', async () => {
  const path = copyOfNode();
  expect(verifyFiles({ fileSystem: nodeFileSystem, path }).verdict).toBe('clean');
  for (const source of [await nodeSource(path), await backupSource(BACKUP)]) {
    const state = load(source);
    expect([state.digest(), state.level, state.store.ticketCount]).toEqual([DIGEST, 2, 3]);
  }
});

describe('a restore', () => {
  async function restore(source: StateSource, nowMs: number, keepsDeadlines = false) {
    const directory = mkdtempSync(join(root, 'restored-'));
    const options = {
      source,
      directory,
      nodeCount: 1,
      mode: 'new',
      nowMs,
      keepsDeadlines,
      features: CLUSTER_FEATURES,
    } as const;
    const report = await restoreCluster(options).finally(() => source.close());
    return { counts: report.state, source: await nodeSource(join(directory, 'data')) };
  }

  /** The remaining times of the three expiring keys after the new leader's first clock entry. */
  function ttlsOf(source: StateSource): readonly (number | undefined)[] {
    const state = load(source);
    state.apply(state.appliedIdx, { kind: 'clock', logMs: state.nowMs, wallMs: 1 });
    return ['minute', 'day', 'unstarted'].map(
      (key) => state.store.get(key) && timeLeftMs(state.store.expiryOf(key), state.nowMs),
    );
  }

  it('ages deadlines, but not a TTL that had not started', async () => {
    for (const from of [await backupSource(BACKUP), await nodeSource(copyOfNode())]) {
      const { counts, source } = await restore(from, WALL_MS + HOUR_MS);
      expect(counts).toMatchObject({ expiringKeyCount: 3, overdueKeyCount: 1 });
      expect(ttlsOf(source)).toEqual([undefined, 23 * HOUR_MS, 5_000]);
    }
  });

  it.each([
    ['the deadlines are kept', HOUR_MS, true],
    ['the clock went back', -HOUR_MS, false],
  ])('shortens no TTL if %s', async (_, offsetMs, keepsDeadlines) => {
    const { counts, source } = await restore(
      await backupSource(BACKUP),
      WALL_MS + offsetMs,
      keepsDeadlines,
    );
    expect(counts).toMatchObject({ overdueKeyCount: 0, ageing: { isClockBehind: offsetMs < 0 } });
    expect(ttlsOf(source)).toEqual([60_000, 24 * HOUR_MS, 5_000]);
  });

  it('of a restored cluster does not count the same time twice', async () => {
    const first = await restore(await backupSource(BACKUP), WALL_MS + HOUR_MS);
    const second = await restore(first.source, WALL_MS + 2 * HOUR_MS);
    expect(ttlsOf(second.source)[1]).toBe(22 * HOUR_MS);
  });

  it('does not age a state that has no clock entry', () => {
    expect(ageingOf({ level: 2, nowMs: 0, wallMs: 0, quotaBytes: 1 }, WALL_MS).ageMs).toBe(0);
  });

  it('keeps level, quota and stored replies, but no ticket and no reply that promises one', async () => {
    const storedReplies = (source: StateSource) =>
      [...source.parts()]
        .flatMap((part) => {
          if (part.kind === 'sessions') return part.sessions.map(({ lastReply }) => lastReply);
          return part.kind === 'oneShots' ? part.oneShots.map(({ reply }) => reply) : [];
        })
        .map((stored) => (stored?.kind === 'executed' ? stored.reply.kind : 'none'));
    const backup = await backupSource(BACKUP);
    const before = storedReplies(backup);
    const promises = ['held', 'waiting', 'renewed'];
    expect(before).toEqual(expect.arrayContaining([...promises, 'committed']));
    const { counts, source } = await restore(backup, WALL_MS);
    expect(storedReplies(source)).toEqual(before.filter((kind) => !promises.includes(kind)));
    expect(counts.droppedTicketCount).toBe(3);
    const { level, store } = load(source);
    expect([level, store.quotaBytes, store.ticketCount]).toEqual([2, 4_096, 0]);
  });
});

describe('an export', () => {
  async function exported(wallMs?: number): Promise<readonly KeyRecord[]> {
    const { file, name } = await openBackup(BACKUP);
    const { sorter } = await sortRecords(file, name, { wallMs }).finally(() => file.close());
    const records = [...sorter.sorted()];
    sorter.close();
    return records;
  }

  async function imported(
    text: string,
    format: 'jsonl' | 'csv' | 'operations',
  ): Promise<readonly KeyRecord[]> {
    writeFileSync(join(root, 'export'), text);
    const input = new Input(join(root, 'export'), '');
    const staged = await stageImport(input, { format, readOperation: recordsOfLine }).finally(() =>
      input.close(),
    );
    const records = [...staged.records()];
    staged.close();
    expect(staged.notes).toEqual([]);
    return records;
  }

  it('has the remaining TTLs, and no key that has expired since the backup', async () => {
    const ttlsOf = (records: readonly KeyRecord[]) =>
      Object.fromEntries(
        records.flatMap(({ key, ttlMs }) => (ttlMs === undefined ? [] : [[key, ttlMs]])),
      );
    expect(ttlsOf(await exported())).toEqual({
      minute: 60_000,
      day: 24 * HOUR_MS,
      unstarted: 5_000,
    });
    const aged = await exported(WALL_MS + HOUR_MS);
    expect(ttlsOf(aged)).toEqual({ day: 23 * HOUR_MS, unstarted: 5_000 });
    expect(aged.map(({ key }) => key)).not.toContain('minute');
  });

  it.each([
    ['jsonl', 'jsonl'],
    ['jsonl', 'operations'],
    ['csv', 'csv'],
  ] as const)('as %s keeps its TTLs when it is imported as %s', async (written, read) => {
    const records = await exported();
    expect(await imported([...writeExport({ records }, written)].join(''), read)).toEqual(records);
  });

  it.each([
    ['jsonl', '{"key":"a","value":1,"ttlMs":0}'],
    ['csv', 'key,value,ttlMs\na,1,30s\n'],
  ] as const)('as %s with an invalid TTL is rejected', async (format, text) => {
    await expect(imported(text, format)).rejects.toThrow(/ttlMs .* is not a whole number/);
  });
});
