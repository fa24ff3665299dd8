/** The files that release 0.7.0 added to a cluster's directory keep their meaning. */

import { cpSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';

import { readBackupsFile } from '../../../../src/features/backup/cluster/backups-file.ts';
import { ClusterLayout } from '../../../../src/core/config/cluster-layout.ts';
import { readRescuerFile } from '../../../../src/features/backup/cluster/rescuer-file.ts';
import { readSuccessorsFile } from '../../../../src/features/hosts/cluster/successors-file.ts';
import { silentLogger } from '../../../../src/core/base/platform/node/file-logger.ts';
import { nodeFileSystem as fileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import { completeSwap } from '../../../../src/features/backup/rescue/rescue-swap.ts';
import { FormerCertificates } from '../../../../src/features/backup/succession/former-certificates.ts';
import { ROOT } from '../../../style/sources.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';

const CLUSTER_ID = 'a'.repeat(32);
const WALL_MS = 1_798_675_200_000;
const fixture = (name: string) => join(ROOT, 'test/fixtures/level-7/release-0.7', name);

it('backups.latest supersedes the times of backups.json', () => {
  expect(readBackupsFile(fileSystem, fixture('backups.json')).archives).toEqual([
    { id: '0a1b2c3d', archive: WALL_MS + 59_750, reportedAtMs: WALL_MS + 60_000 },
  ]);
});

it('rescuer names the survivor', () => {
  expect(readRescuerFile(fileSystem, fixture('rescuer'), [1, 2, 3])).toBe(3);
});

it('successors.json has an abandoned member', () => {
  expect(readSuccessorsFile(fileSystem, fixture('successors.json')).abandoned).toEqual([
    { pid: 2, address: 'db2.example:16664', issuer: `omnikv ${CLUSTER_ID}`, atMs: WALL_MS },
  ]);
});

it('former.pem has the certificates of two rotations', () => {
  const { entries } = new FormerCertificates(fileSystem, fixture('former.pem'), silentLogger);
  expect(entries.map(({ credentials }) => credentials.identity)).toMatchObject(
    [0, 1].map((serial) => ({ clusterId: CLUSTER_ID, pid: 1, serial })),
  );
});

it('the marker of an interrupted rescue lets it complete', () => {
  const directory = testDirectory();
  const layout = new ClusterLayout({ directory, fileSystem });
  const old = ['config/node3.toml', 'data/node3/IDENTITY'];
  const staged = ['config/cluster.toml', 'data/node1/IDENTITY'];
  for (const name of [...old, ...staged.map((each) => `data/rescue/new/${each}`)]) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), name);
  }
  mkdirSync(join(directory, 'data/rescue/old'));
  cpSync(fixture('committed.json'), layout.rescueMarkerFile);

  expect(readdirSync(completeSwap({ layout, fileSystem })!)).toEqual(['node3']);
  expect(readdirSync(layout.dataDirectory)).toEqual(['node1', 'rescue']);
  expect(readdirSync(layout.configDirectory)).toEqual(['cluster.toml']);
});
