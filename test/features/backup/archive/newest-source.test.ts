/** A restore takes the newer of a survivor's data and the archive, and never joins two logs (Y17). */

import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, it } from 'vitest';

import { encodeCommand } from '../../../../src/core/store/kv/operations/command-codec.ts';
import { findNewestSource, openCatalog } from '../../../../src/features/backup/archive/index.ts';
import { compareSurvivor } from '../../../../src/features/backup/archive/model/compare-survivor.ts';
import type { ArchivedCluster } from '../../../../src/features/backup/archive/model/ports.ts';
import { awaited } from '../../../../src/features/backup/archive/real-store.ts';
import { readNodes } from '../../../../src/features/backup/snapshots/index.ts';
import {
  CLUSTER_ID,
  CONFIGURE,
  putEntry,
  stateChunks,
  writeNodeData,
} from '../../../support/state-files.ts';
import { ArchivedWorld, START_MS } from './archived-world.ts';

/** The decided log. Every second entry from index 2 on is a stamp. */
const LOG = Array.from({ length: 40 }, (_, idx) => {
  if (idx < 2) return idx === 0 ? CONFIGURE : encodeCommand({ kind: 'level', level: 6 });
  if (idx % 2 === 0) return encodeCommand({ kind: 'stamp', wallMs: START_MS + idx });
  return putEntry(idx, `key${idx}`, { kind: 'text', value: 'chosen' });
});
const SNAPSHOT_IDX = 10;
const ARCHIVED_IDX = 20;

let world: ArchivedWorld;
let nodeCount = 0;

beforeEach(async () => {
  world = new ArchivedWorld();
  let decidedIdx = SNAPSHOT_IDX;
  const done = <T>(result: T) => awaited(Promise.resolve(result));
  const cluster: ArchivedCluster = {
    clusterId: CLUSTER_ID,
    readLog: (fromIdx) => {
      const entries = LOG.slice(fromIdx, decidedIdx);
      const wallMs = START_MS + decidedIdx;
      return done({ entries, compactedIdx: 0, decidedIdx, wallMs, connectionCount: 1 });
    },
    openSnapshot: () => {
      const chunks = stateChunks(LOG.slice(0, decidedIdx));
      const next = () => done(chunks.shift());
      return done({ snapshotIdx: decidedIdx, next, close: () => undefined });
    },
    report: () => done(undefined),
  };
  await world.follow(() => (decidedIdx = ARCHIVED_IDX), { cluster });
});
afterEach(() => world.dispose());

interface Survivor {
  readonly decided: number;
  readonly accepted?: number;
  readonly compacted?: number;
  /** From this index on, the node has entries that the cluster never chose. */
  readonly differsAt?: number;
  readonly clusterId?: string;
}

async function writeSurvivor(survivor: Survivor): Promise<string> {
  const { decided, accepted = decided, compacted = 0, differsAt = Infinity } = survivor;
  const entries = LOG.slice(0, accepted).map((entry, idx) => {
    return idx < differsAt ? entry : putEntry(idx, 'other', { kind: 'text', value: 'lost' });
  });
  const path = join(world.root, `survivor${++nodeCount}`);
  await writeNodeData(
    path,
    async ({ write, snapshot }) => {
      await write(
        { kind: 'appendOnPrefix', fromIdx: 0, entries },
        { kind: 'setDecidedIdx', idx: decided },
      );
      if (compacted > 0) await snapshot(entries.slice(0, compacted));
    },
    survivor.clusterId,
  );
  return path;
}

async function compare(...survivors: Survivor[]) {
  const paths = [];
  for (const survivor of survivors) paths.push(await writeSurvivor(survivor));
  return await findNewestSource(await openCatalog(world.directory), await readNodes(paths));
}

it.each<[string, string, Survivor, boolean]>([
  ['the archive', 'was cut off', { decided: 15 }, true],
  ['the archive', 'lacks only the last entry', { decided: 19 }, true],
  ['the archive', 'has never held any data', { decided: 0 }, false],
  ['the survivor', 'has the same log', { decided: 20 }, true],
  ['the survivor', 'has later entries', { decided: 30, compacted: 12 }, true],
  ['the survivor', 'has the last entry as undecided', { decided: 15, accepted: 25 }, true],
  [
    'the archive',
    'has a longer log that was never chosen',
    { decided: 15, accepted: 35, differsAt: 19 },
    true,
  ],
  ['the archive', 'ends before the archive begins', { decided: 5, accepted: 8 }, false],
  ['the survivor', 'begins after the archive ends', { decided: 30, compacted: 25 }, false],
])('takes %s if the survivor %s', async (winner, _, node, isCompared) => {
  const { survivor, ends } = await compare(node);
  expect(survivor === undefined ? 'the archive' : 'the survivor').toBe(winner);
  expect(ends).toMatchObject([
    { endIdx: node.accepted ?? node.decided, isCompared },
    { path: world.directory, endIdx: ARCHIVED_IDX },
  ]);
});

it('prefers a survivor that continues the archive to a longer log that contradicts it', async () => {
  const { survivor } = await compare({ decided: 15, accepted: 35, differsAt: 17 }, { decided: 22 });
  expect(survivor?.state.acceptedIdx).toBe(22);
});

it("reports the time of a survivor's last stamp", async () => {
  expect((await compare({ decided: 16 })).ends[0]!.timeMs).toBe(START_MS + 14);
});

it('reports no time from entries that a deposed leader may have appended alone', async () => {
  expect((await compare({ decided: 16, accepted: 30 })).ends[0]!.timeMs).toBe(START_MS + 14);
});

it('reports no time from an entry that a later leader has overwritten', async () => {
  const path = join(world.root, 'overwritten');
  const late = encodeCommand({ kind: 'stamp', wallMs: START_MS + 20_000 });
  await writeNodeData(path, async ({ write }) => {
    await write({ kind: 'appendOnPrefix', fromIdx: 0, entries: [...LOG.slice(0, 15), late] });
    await write(
      { kind: 'appendOnPrefix', fromIdx: 15, entries: LOG.slice(15, 16) },
      { kind: 'setDecidedIdx', idx: 16 },
    );
  });
  const { ends } = await findNewestSource(
    await openCatalog(world.directory),
    await readNodes([path]),
  );
  expect(ends[0]!.timeMs).toBe(START_MS + 14);
});

it('rejects sources whose decided entries differ', async () => {
  await expect(compare({ decided: 30, differsAt: 13 })).rejects.toThrow(
    /different decided entries at index 13/,
  );
});

it('rejects the data of another cluster', async () => {
  await expect(compare({ decided: 30, clusterId: 'f'.repeat(32) })).rejects.toThrow(
    /of different clusters/,
  );
});

it('always takes a source with every entry that either one knows to be decided', async () => {
  const idx = fc.nat(12);
  await fc.assert(
    fc.property(fc.tuple(idx, idx, idx, idx), fc.tuple(idx, idx), (node, archive) => {
      const [fromIdx = 0, decidedIdx = 0, chosenIdx = 0, acceptedIdx = 0] = node.toSorted(
        (a, b) => a - b,
      );
      const [archiveFromIdx = 0, archivedIdx = 0] = archive.toSorted((a, b) => a - b);
      const range = (from: number, to: number) =>
        Array.from({ length: Math.max(0, to - from) }, (_, at) => from + at);
      // A chosen entry has its index as its checksum.
      const checksums = range(fromIdx, acceptedIdx).map((at) => (at < chosenIdx ? at : -1));
      const sharedIdx = Math.max(fromIdx, archiveFromIdx);
      const shared = range(sharedIdx, Math.min(acceptedIdx, archivedIdx));
      const { kind } = compareSurvivor(
        { fromIdx, decidedIdx, checksums },
        { fromIdx: sharedIdx, checksums: shared },
        archivedIdx,
      );
      const restoredIdx = { survivor: chosenIdx, archive: archivedIdx, conflict: -1 }[kind];
      expect(restoredIdx).toBeGreaterThanOrEqual(Math.max(decidedIdx, archivedIdx));
    }),
    { numRuns: 5_000 },
  );
});
