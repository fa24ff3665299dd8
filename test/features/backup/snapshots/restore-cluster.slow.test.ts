/** A restore creates a complete cluster from a state, or nothing. */

import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import {
  backupSource,
  nodeSource,
  readSavedAuthority,
  restoreCluster,
} from '../../../../src/features/backup/snapshots/index.ts';
import type { StateSource } from '../../../../src/features/backup/snapshots/state-source.ts';
import { initCluster } from '../../../../src/core/cluster/index.ts';
import { ROOT } from '../../../style/sources.ts';
import { countingEntries, writeBackup } from '../../../support/state-files.ts';
import { CLUSTER_FEATURES } from '../../../../src/features/cluster.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';

let root: string;
let directory: string;
let source: StateSource;
beforeEach(async () => {
  root = testDirectory();
  directory = join(root, 'lab');
  writeBackup(join(root, 'backup'), countingEntries(6));
  source = await backupSource(join(root, 'backup'));
});
afterEach(() => {
  source.close();
});

const NOW_MS = Date.UTC(2030, 0, 1);
const OPTIONS = { nodeCount: 3, mode: 'new', nowMs: NOW_MS } as const;

it('gives every node the state, at an index derived from the clock, in a new cluster', async () => {
  const made = await restoreCluster({ features: CLUSTER_FEATURES, ...OPTIONS, source, directory });
  const other = await restoreCluster({
    features: CLUSTER_FEATURES,
    ...OPTIONS,
    source,
    directory: join(root, 'other'),
  });
  expect(other.clusterId).not.toBe(made.clusterId);
  for (const pid of made.pids) {
    const found = await nodeSource(join(directory, 'data', `node${pid}`));
    expect([found.snapshotIdx, found.undecidedCount]).toEqual([1_024 * NOW_MS, 0]);
    const [head] = found.parts();
    expect(head).toMatchObject({ kind: 'head', clusterId: made.clusterId });
  }
});

it('starts a second restore of a backup above any index that the first can have written', async () => {
  const firstIndices = [];
  for (const nowMs of [NOW_MS, NOW_MS + 1_000]) {
    const made = await restoreCluster({
      features: CLUSTER_FEATURES,
      ...OPTIONS,
      mode: 'replace',
      source,
      directory,
      nowMs,
    });
    expect(made.hasUniqueVersions).toBe(true);
    firstIndices.push((await nodeSource(join(directory, 'data'))).snapshotIdx);
  }
  expect(firstIndices[1]! - firstIndices[0]!).toBeGreaterThan(1_000_000);
});

it.each([
  ['in 1970', 60_000, 6],
  ['behind the source', NOW_MS, 1_024 * NOW_MS + 5],
  ['centuries ahead', Date.UTC(2400, 0, 1), 6],
])(
  'begins 2^40 above the source, and says so, if the clock is %s',
  async (_, nowMs, snapshotIdx) => {
    const options = { ...OPTIONS, nodeCount: 1, directory, nowMs };
    const made = await restoreCluster({
      features: CLUSTER_FEATURES,
      ...options,
      source: { ...source, snapshotIdx },
    });
    expect(made.hasUniqueVersions).toBe(false);
    expect((await nodeSource(join(directory, 'data'))).snapshotIdx).toBe(snapshotIdx + 2 ** 40);
  },
);

it.each([
  [undefined, 4],
  ['cd'.repeat(16), 5],
])('keeps users from a later state, at the feature level that they need', async (salt, level) => {
  const offer = { role: 'writer', name: 'shop', prefix: 's:', db: 1 } as const;
  const users = [{ ...offer, serial: 900, sinceMs: 1, passwordHash: 'ab'.repeat(32), salt }];
  await restoreCluster({
    features: CLUSTER_FEATURES,
    ...OPTIONS,
    nodeCount: 1,
    source,
    directory,
    users,
  });
  const [head] = (await nodeSource(join(directory, 'data'))).parts();
  expect(head).toEqual(
    expect.objectContaining({
      access: { lastPid: 0, nodes: [], grants: [], invitations: [], users },
      coordination: expect.objectContaining({ level }),
    }),
  );
});

it('keeps the authority that --force moves aside, and never mixes it with another', async () => {
  const tls = join(directory, 'tls');
  cpSync(join(ROOT, 'test/compat/releases/18c3494f/hosts/db1/tls'), tls, { recursive: true });
  const authority = readSavedAuthority(tls);
  await restoreCluster({
    features: CLUSTER_FEATURES,
    ...OPTIONS,
    mode: 'replace',
    source,
    directory,
    authority,
  });
  expect(readSavedAuthority(directory)).toEqual(authority);
  expect(() => readSavedAuthority(root)).toThrow('ca.key: the file does not exist');

  const project = join(root, 'project');
  const certificateFile = join(project, 'tls', 'ca.pem');
  mkdirSync(join(project, 'tls'), { recursive: true });
  const restore = () =>
    restoreCluster({
      features: CLUSTER_FEATURES,
      ...OPTIONS,
      source,
      directory: project,
      authority,
    });
  const ofAnotherCluster = readFileSync(
    join(ROOT, 'test/compat/releases/22742a1d/hosts/db1/tls/ca.pem'),
    'utf8',
  );
  for (const [certificate, message] of [
    ['the certificate of another program', 'does not belong to omnikv'],
    [ofAnotherCluster, 'holds tls/ca.pem, left by an earlier cluster'],
  ] as const) {
    writeFileSync(certificateFile, certificate);
    await expect(restore()).rejects.toThrow(message);
    expect(readFileSync(certificateFile, 'utf8')).toBe(certificate);
  }
});

it('leaves nothing that blocks a retry if it is interrupted', async () => {
  const abort = new AbortController();
  const parts = function* () {
    for (const part of source.parts()) {
      yield part;
      abort.abort();
    }
  };
  const options = { ...OPTIONS, directory };
  const cut = restoreCluster({
    features: CLUSTER_FEATURES,
    ...options,
    source: { ...source, parts },
    signal: abort.signal,
  });
  await expect(cut).rejects.toMatchObject({ code: 'OMNIKV_INTERRUPTED' });
  expect(readdirSync(join(directory, 'data'))).toEqual([]);
  expect(existsSync(join(directory, 'config', 'cluster.toml'))).toBe(false);
  await restoreCluster({ features: CLUSTER_FEATURES, ...options, source });
});

it('says where the old data is if it fails after moving that data aside', async () => {
  await initCluster({ features: CLUSTER_FEATURES, directory, nodeCount: 1, mode: 'new' });
  const parts = (): never => {
    throw new Error('the disk fails');
  };
  const abort = AbortSignal.abort();
  const options = { ...OPTIONS, mode: 'replace', directory } as const;
  const failed = restoreCluster({ features: CLUSTER_FEATURES, ...options, source, signal: abort });
  await expect(failed).rejects.toThrow(/created nothing; the old data is in .*data\.old-/);
  await expect(
    restoreCluster({ features: CLUSTER_FEATURES, ...options, source: { ...source, parts } }),
  ).rejects.toThrow('the disk fails');
});

it('accepts a backup that is stored in the data that it moves aside', async () => {
  await initCluster({ features: CLUSTER_FEATURES, directory, nodeCount: 1, mode: 'new' });
  writeBackup(join(directory, 'data', 'monday'), countingEntries(6));
  const within = await backupSource(join(directory, 'data', 'monday'));
  const made = await restoreCluster({
    features: CLUSTER_FEATURES,
    ...OPTIONS,
    mode: 'replace',
    source: within,
    directory,
  });
  within.close();
  expect(made.movedTo).toBeDefined();
  const found = await nodeSource(join(directory, 'data', 'node1'));
  expect(found.snapshotIdx).toBe(1_024 * NOW_MS);
});

it('does not replace an existing cluster by default, and names the command that does', async () => {
  await initCluster({ features: CLUSTER_FEATURES, directory, nodeCount: 1, mode: 'new' });
  await expect(
    restoreCluster({ features: CLUSTER_FEATURES, ...OPTIONS, source, directory }),
  ).rejects.toMatchObject({
    code: 'OMNIKV_CLUSTER_EXISTS',
    suggestions: ['omnikv start', expect.stringMatching(/the same command with --force$/)],
  });
  const none = restoreCluster({
    features: CLUSTER_FEATURES,
    ...OPTIONS,
    source,
    directory: join(root, 'x'),
    nodeCount: 0,
  });
  await expect(none).rejects.toMatchObject({ suggestions: ['the same command with --nodes 3'] });
});
