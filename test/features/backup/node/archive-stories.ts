/** What a node makes of the reports of several archives. The bug bank shares these stories. */

import { renderAll } from '../../../../src/core/base/advice/index.ts';
import { labFindings } from '../../../support/lab-status.ts';
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { MAX_ARCHIVES } from '../../../../src/core/base/limits.ts';
import { KvStateMachine } from '../../../../src/core/store/kv/index.ts';
import type { ArchiveReport } from '../../../../src/core/store/wire/client-messages.ts';
import type { ClusterStatus } from '../../../../src/core/admin/status/cluster-status.ts';
import {
  archiveLines,
  archiveProblemOf,
} from '../../../../src/features/backup/admin/archive-health.ts';
import { archiveOf } from '../../../../src/core/admin/status/companion-reports.ts';
import { BackupWatch } from '../../../../src/features/backup/node/backup-watch.ts';
import { Exposition } from '../../../../src/core/node/server/exposition.ts';

const HEALTHY = { keepFromIdx: 7, ageMs: 0, windowStartMs: 5_000, gapCount: 0 };

interface Archiver extends Partial<ArchiveReport> {
  readonly path?: string;
  readonly histories?: string[];
  readonly holder?: string;
  readonly isConnected?: boolean;
}

class Node {
  nowMs = 1_000_000;
  keptFrom: number[] = [];
  readonly path: string;
  watch: BackupWatch;

  constructor(path: string) {
    this.path = path;
    this.watch = this.restart();
  }

  restart(): BackupWatch {
    const keepFrom = (...indices: number[]): void => void (this.keptFrom = indices);
    return (this.watch = new BackupWatch({
      path: this.path,
      stateMachine: { stampMs: 1_000, level: 6, store: new KvStateMachine().store },
      kept: { keepFrom, archiveBytes: 0, limitBytes: 0 },
      wallMs: () => this.nowMs,
    }));
  }

  /** Without an id, the report is like one that 0.5.0 has stored. */
  async report(id: string | undefined, archiver: Archiver = {}): Promise<void> {
    const { path = `/${id}`, histories = [], holder = 'backup', isConnected = false } = archiver;
    const location = { path, host: 'h', isEncrypted: false };
    const name = id === undefined ? undefined : { id, location, histories };
    const reporter = { version: 17, isClosed: !isConnected };
    await this.watch.recordArchive({ ...HEALTHY, ...archiver }, { name, reporter, holder });
  }

  get ids(): string[] {
    return this.watch.archive!.archives!.map(({ id }) => id).sort();
  }

  get metrics(): string {
    const out = new Exposition();
    this.watch.writeMetrics(out);
    return out.toString();
  }
}

function statusOf(...nodes: Node[]) {
  const statuses = nodes.map(({ watch }) => ({
    status: { appliedIdx: 1, archive: watch.archive },
  }));
  return { nodes: statuses } as unknown as ClusterStatus;
}

function story(tell: (node: Node, other: Node) => Promise<void>) {
  return async (): Promise<void> => {
    const root = mkdtempSync(join(tmpdir(), 'omnikv-test-'));
    try {
      await tell(new Node(join(root, '1')), new Node(join(root, '2')));
    } finally {
      rmSync(root, { recursive: true });
    }
  };
}

export const ARCHIVE_STORIES = {
  'a living archive hides no dead one, also after a restart, until that is forgotten (Y38)': story(
    async (node) => {
      await node.report('a', { keepFromIdx: 5 });
      node.nowMs += 120_000;
      await node.report('b', { keepFromIdx: 9 });
      node.restart();
      await node.report('b', { keepFromIdx: 11 });
      assert.equal(archiveProblemOf(node.watch.archive!)?.text, 'the archive /a is 2 min behind');
      assert.match(node.metrics, /^omnikv_backup_age_seconds\{kind="archive"\} 120$/m);
      assert.match(node.metrics, /^omnikv_archive_age_seconds\{archive="b"\} 0$/m);
      assert.deepEqual(node.keptFrom, [5, 11]);
      await node.watch.receive({ kind: 'dropArchive', id: 'a' });
      assert.deepEqual(node.keptFrom, [11]);
      assert.equal(archiveProblemOf(node.restart().archive!)?.text, undefined);
    },
  ),

  'the error and the gaps of one archive show beside a worse one': story(async (node) => {
    await node.report('a', { gapCount: 3 });
    node.nowMs += 120_000;
    await node.report('b', { gapCount: 1, error: 'full' });
    assert.match(node.metrics, /^omnikv_archive_gaps 4$/m);
    assert.match(node.metrics, /^omnikv_archive_error\{message="full"\} 1$/m);
    const lines = archiveLines(statusOf(node));
    assert.equal(lines[2], 'archive /b: full');
    const [finding] = labFindings({
      nodes: 1,
      leader: 1,
      says: { 1: { archive: node.watch.archive } },
    });
    assert.match(
      renderAll(finding!.actions).join(),
      /^the archiver of "a" .* omnikv backup a --no-archive$/,
    );
  }),

  'an archive that never became complete counts as behind': story(async (node) => {
    await node.report('a', { ageMs: undefined, keepFromIdx: undefined });
    node.nowMs += 120_000;
    await node.report('b');
    assert.equal(archiveProblemOf(node.watch.archive!)?.text, 'the archive /a is 2 min behind');
    assert.deepEqual(node.keptFrom, [0, 7]);
  }),

  'a node that has never heard of the dead archive does not hide it': story(async (node, added) => {
    await node.report('a');
    added.nowMs = node.nowMs += 120_000;
    for (const each of [node, added]) await each.report('b');
    node.nowMs += 1_000;
    assert.match(archiveProblemOf(archiveOf(statusOf(added, node))!)!.text, /\/a is 2 min/);
  }),

  'a node that no archiver reaches causes no warning': story(async (node, cutOff) => {
    await cutOff.report(undefined);
    cutOff.nowMs = node.nowMs += 120_000;
    await node.report('b');
    assert.equal(archiveProblemOf(archiveOf(statusOf(cutOff, node))!)?.text, undefined);
  }),

  'the worst archive stays at the bound': story(async (node) => {
    for (let count = 0; count < 3 * MAX_ARCHIVES; count++) {
      await node.report(String(count));
      node.nowMs += 10_000;
    }
    assert.equal(node.ids.length, MAX_ARCHIVES);
    assert.deepEqual([node.ids.includes('0'), node.ids.includes('23')], [true, true]);
  }),

  'an archiver in a new container continues its archive (Y39)': story(async (node) => {
    await node.report('a', { path: '/x', histories: ['1'] });
    await node.report('b', { path: '/x' });
    await node.report('b', { path: '/x', histories: ['1', '2'] });
    await node.report('c', { path: '/x', histories: ['3'] });
    assert.deepEqual(node.ids, ['b', 'c']);
  }),

  'a copy at the same path on another host does not replace its dead original (Y39)': story(
    async (node) => {
      const copy = { path: '/x', histories: ['1'], isConnected: true };
      await node.report('a', copy);
      await node.report('b', copy);
      node.nowMs += 120_000;
      await node.report('b', copy);
      assert.deepEqual(node.ids, ['a', 'b']);
    },
  ),

  'an upgraded archiver replaces only its own unnamed reports (Y39)': story(async (node) => {
    await node.report(undefined, { holder: 'old' });
    await node.report('a', { holder: 'other', windowStartMs: 1 });
    assert.deepEqual(node.ids, ['a', 'unnamed']);
    await node.report('b', { holder: 'old', windowStartMs: undefined });
    assert.deepEqual(node.ids, ['a', 'b']);
    await node.report(undefined, { holder: 'old', windowStartMs: 2 });
    await node.report('b', { holder: 'old' });
    assert.deepEqual(node.ids, ['a', 'b', 'unnamed']);
    await node.report('c', { holder: 'enrolled', windowStartMs: 2 });
    assert.deepEqual(node.ids, ['a', 'b', 'c']);
  }),

  'the file of 0.5.0 opens, and its archive gets a name': story(async (node) => {
    const old = {
      file: 1,
      archive: 990_000,
      reportedAtMs: 991_000,
      windowStartMs: 2,
      gapCount: 1,
    };
    writeFileSync(node.path, JSON.stringify(old));
    assert.deepEqual([node.restart().archive!.ageMs, node.ids], [10_000, ['unnamed']]);
    await node.report('a');
    node.nowMs += 120_000;
    await node.report('b');
    assert.deepEqual(node.ids, ['a', 'b']);
    const saved = JSON.parse(readFileSync(node.path, 'utf8')) as typeof old;
    assert.equal(saved.file, 1);
  }),
};
