/** Only a restore that is meant to replace a cluster records it, so a trial stops no node (D47). */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';

import {
  createAuthority,
  type Authority,
} from '../../../../src/features/hosts/certificates/index.ts';
import { KvStateMachine } from '../../../../src/core/store/kv/index.ts';
import { OPERATOR_LEVEL } from '../../../../src/core/store/kv/model/format-constants.ts';
import { predecessorsOf } from '../../../../src/core/store/kv/predecessors.ts';
import {
  backupSource,
  nodeSource,
  restoreCluster,
} from '../../../../src/features/backup/snapshots/index.ts';
import type { RestoreOptions } from '../../../../src/features/backup/snapshots/restore-cluster.ts';
import { checkDroppedRotation } from './kept-clients.ts';
import { CLUSTER_ID, countingEntries, writeBackup } from '../../../support/state-files.ts';
import { CLUSTER_FEATURES } from '../../../../src/features/cluster.ts';
import { suiteDirectory } from '../../../support/temporary-directory.ts';

const root = suiteDirectory();
const NOW_MS = Date.UTC(2030, 0, 1);
let authority: Authority;
let directoryCount = 0;

beforeAll(async () => {
  writeBackup(join(root, 'backup'), countingEntries(6));
  authority = await createAuthority(CLUSTER_ID);
});

/** Restores the backup, or the data of `from`, and reads what the new node has stored. */
async function restore(changes: Partial<RestoreOptions>, from?: { readonly directory: string }) {
  const source = await (from
    ? nodeSource(join(from.directory, 'data'))
    : backupSource(join(root, 'backup')));
  const directory = changes.directory ?? join(root, `cluster${++directoryCount}`);
  const options = {
    source,
    directory,
    nodeCount: 1,
    nowMs: NOW_MS,
    authority,
  };
  const { clusterId } = await restoreCluster({
    features: CLUSTER_FEATURES,
    ...options,
    mode: 'new',
    ...changes,
  });
  source.close();
  const stored = await nodeSource(join(directory, 'data'));
  const state = new KvStateMachine();
  for (const part of stored.parts()) state.load(part);
  state.endLoading(stored.snapshotIdx);
  const predecessors = predecessorsOf(state.store.redis);
  const ids = predecessors.map((each) => each.clusterId);
  return {
    directory,
    clusterId,
    predecessors,
    ids,
    level: state.level,
    access: state.access,
    store: state.store,
  };
}

it('records the cluster of the source if it is told to, at the level that this needs', async () => {
  const { predecessors, level, store } = await restore({ replacesSource: true });
  const contact = {
    authorities: [authority.certificate],
    addresses: [],
    sourceIdx: expect.any(Number),
    firstIdx: NOW_MS * 1_024,
  };
  expect(predecessors).toEqual([{ clusterId: CLUSTER_ID, replacedAtMs: NOW_MS, contact }]);
  expect([level, store.keyCount, store.redis.keyCount]).toEqual([OPERATOR_LEVEL, 5, 0]);
});

it('records nothing for a trial, which keeps the level of its source', async () => {
  expect(await restore({})).toMatchObject({ ids: [], level: 1 });
  expect(await restore({ mode: 'replace' })).toMatchObject({ ids: [], level: 1 });
});

it('gives a trial none of the predecessors of its source', async () => {
  expect((await restore({}, await restore({ replacesSource: true }))).ids).toEqual([]);
});

it('names only the earlier trial if a trial is repeated in its directory', async () => {
  const { directory, clusterId } = await restore({});
  expect((await restore({ directory, mode: 'replace' })).ids).toEqual([clusterId]);
});

it('records nothing with a new authority, or with that of another cluster', async () => {
  const { directory } = await restore({});
  const other = await createAuthority(CLUSTER_ID);
  expect((await restore({ directory, mode: 'replace', authority: other })).ids).toEqual([]);
  expect((await restore({ directory, mode: 'replace', authority: undefined })).ids).toEqual([]);
});

it('keeps the predecessors of a replaced cluster, with the times of their own restores', async () => {
  const first = await restore({ replacesSource: true });
  const nowMs = NOW_MS + 1_000;
  const contact = { authorities: [authority.certificate], addresses: [], firstIdx: nowMs * 1_024 };
  const expected = (sourceIdx?: number) => [
    { clusterId: first.clusterId, replacedAtMs: nowMs, contact: { ...contact, sourceIdx } },
    ...first.predecessors,
  ];
  expect((await restore({ replacesSource: true, nowMs }, first)).predecessors).toEqual(
    expected(NOW_MS * 1_024),
  );
  // The backup does not know the cluster of this directory, as when a restore is done again.
  const again = await restore({ directory: first.directory, mode: 'replace', nowMs });
  expect(again.predecessors).toEqual(expected());
});

it('restores over a directory whose files are damaged', async () => {
  const { directory } = await restore({});
  writeFileSync(join(directory, 'data', 'node1', 'IDENTITY'), 'damaged');
  const { ids } = await restore({ directory, mode: 'replace', replacesSource: true });
  expect(ids).toEqual([CLUSTER_ID]);
});

it("keeps credentials only if it replaces the source's cluster, and only on request (D49)", async () => {
  const grants = [{ serial: 3, role: 'writer', name: 'shop', prefix: 'a', sinceMs: 0 } as const];
  const kept = await restore({ grants, replacesSource: true });
  expect(kept.access.grants).toEqual(grants);
  expect((await restore({ replacesSource: true }, kept)).access.grants).toEqual([]);
  const { directory } = await restore({});
  for (const trial of [{}, { directory, mode: 'replace' } as const])
    await expect(restore({ grants, ...trial })).rejects.toMatchObject({ code: 'OMNIKV_USAGE' });
});

it(
  'lets the next authority of an open rotation count only beside the current one (N50)',
  checkDroppedRotation,
);
