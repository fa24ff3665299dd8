/** Checks of the rules of `--backup` that need no process. The bug bank runs them with and without its mutants. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { storeFlags } from '../../../../src/features/backup/cluster/archiver-supervisor.ts';
import { findCluster } from '../../../../src/core/cluster/directory/find-cluster.ts';
import type { Cluster } from '../../../../src/core/cluster/directory/cluster-handle.ts';
import { initCluster } from '../../../../src/core/cluster/init-cluster.ts';
import { ArchiveKeeper } from '../../../../src/features/backup/archiver/archive-keeper.ts';
import type { LogPage } from '../../../../src/features/backup/archive/model/ports.ts';
import { ArchivedWorld, restored } from './archived-world.ts';
import { CLUSTER_FEATURES } from '../../../../src/features/cluster.ts';

const ignore = (): void => undefined;
const logger = { debug: ignore, info: ignore, warn: ignore, error: ignore };

async function withStoppedCluster(settings: string, use: (cluster: Cluster) => Promise<void>) {
  const directory = mkdtempSync(join(tmpdir(), 'omnikv-kept-'));
  try {
    await initCluster({ features: CLUSTER_FEATURES, directory, nodeCount: 1, mode: 'new' });
    const cluster = findCluster({ features: CLUSTER_FEATURES, directory });
    writeFileSync(cluster.layout.backupConfigFile, settings);
    await use(cluster);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

export function goesOnWithInvalidSettings(): Promise<void> {
  return withStoppedCluster(
    'not toml',
    (cluster) =>
      new Promise((resolve) => {
        const onLate = (): void => resolve();
        const location = join(cluster.layout.directory, 'archive');
        assert.doesNotThrow(() =>
          storeFlags(cluster, { location }, { logger, onLate, retryMs: 1 }),
        );
        rmSync(cluster.layout.backupConfigFile);
      }),
  );
}

export async function isCompleteOnlyWithLeader(): Promise<void> {
  const world = new ArchivedWorld();
  let completeCount = 0;
  const onEnd = (_: unknown, isComplete: boolean) => (completeCount += Number(isComplete));
  const cluster = { ...world.cluster };
  const writeAndVanish = (): void => {
    world.put('unseen', '1');
    cluster.readLog = () => {
      throw new OmnikvError('OMNIKV_UNREACHABLE', 'no node answers');
    };
  };
  try {
    await world.follow(() => world.put('seen', '1'), { onEnd });
    assert.equal(completeCount, 1);
    await world.follow(writeAndVanish, { cluster, onEnd });
    assert.equal(completeCount, 1);
  } finally {
    world.dispose();
  }
}

/** The stop comes between two pages of a backlog, whose end the leader named before the last write. */
async function stopInBacklog(isLeaderLost: boolean) {
  const world = new ArchivedWorld();
  const stop = new AbortController();
  const cluster = { ...world.cluster };
  const rest: LogPage[] = [];
  let isComplete: boolean | undefined;
  const readInPages: typeof cluster.readLog = function* (fromIdx) {
    if (rest.length > 0) return rest.pop()!;
    if (stop.signal.aborted && isLeaderLost)
      throw new OmnikvError('OMNIKV_UNREACHABLE', 'no node answers');
    const page = yield* world.cluster.readLog(fromIdx);
    if (stop.signal.aborted) return page;
    rest.push({ ...page, entries: page.entries.slice(1), isContinued: true });
    world.put('last', '1');
    stop.abort();
    return { ...page, entries: page.entries.slice(0, 1) };
  };
  const writeBacklog = (): void => {
    for (const key of ['first', 'second']) world.put(key, '1');
    cluster.readLog = readInPages;
  };
  try {
    const onEnd = (_: unknown, claim: boolean) => (isComplete = claim);
    await world.follow(writeBacklog, { cluster, signal: stop.signal, onEnd });
    const { store } = await restored(world.directory);
    return { isComplete, hasLast: store.get('last') !== undefined };
  } finally {
    world.dispose();
  }
}

export async function asksAgainAfterBacklog(): Promise<void> {
  assert.deepEqual(await stopInBacklog(false), { isComplete: true, hasLast: true });
}

export async function isNotCompleteAtEndOfBacklog(): Promise<void> {
  assert.deepEqual(await stopInBacklog(true), { isComplete: false, hasLast: false });
}

export function waitsWithoutQuorum(): Promise<void> {
  return withStoppedCluster('location = "archive"', async (cluster) => {
    const stop = new AbortController();
    const onProgress = ({ state }: { readonly state: string }): void => {
      stop.abort();
      assert.equal(state, 'waiting');
    };
    await new ArchiveKeeper({ cluster, logger, signal: stop.signal, onProgress }).run();
  });
}
