import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';

import { readBackupConfig } from '../../../../src/features/backup/cluster/backup-config.ts';
import { ClusterLayout } from '../../../../src/core/config/cluster-layout.ts';
import { nodeFileSystem as fileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import { storeFlags } from '../../../../src/features/backup/cluster/archiver-supervisor.ts';
import type { Cluster } from '../../../../src/core/cluster/index.ts';
import { variableChanges } from '../../../../src/features/backup/archive/backup-access.ts';
import { CLUSTER_FEATURES } from '../../../../src/features/cluster.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';

function directoryWith(settings: string): Cluster {
  const directory = testDirectory();
  const layout = new ClusterLayout({ directory, fileSystem });
  mkdirSync(layout.configDirectory);
  writeFileSync(layout.backupConfigFile, settings);
  return { fileSystem, layout, features: CLUSTER_FEATURES } as Cluster;
}

it.each([
  [{ AWS_REGION: 'stored' }, { AWS_REGION: 'stored', AWS_ENDPOINT_URL_S3: 'shell' }],
  [
    { AWS_DEFAULT_REGION: 'stored' },
    { AWS_DEFAULT_REGION: 'stored', AWS_ENDPOINT_URL_S3: 'shell' },
  ],
  [{ AWS_ENDPOINT_URL: 'stored' }, { AWS_ENDPOINT_URL: 'stored' }],
])("only a stored endpoint hides the environment's: %j", (stored, expected) => {
  const environment = { AWS_REGION: 'shell', AWS_ENDPOINT_URL_S3: 'shell' };
  expect({ ...environment, ...variableChanges(stored) }).toEqual(expected);
});

it('no variable of the environment outranks the endpoint in a credentials file', () => {
  const environment = { AWS_ENDPOINT_URL_S3: 'shell', AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: 'true' };
  const file = { AWS_ENDPOINT_URL: 'file' };
  expect({ ...environment, ...variableChanges(undefined, file) }).toEqual(file);
});

it('run stores its flags as soon as it can', async () => {
  const cluster = directoryWith('not toml');
  const [location, logger] = [join(cluster.layout.directory, 'archive'), { error: vi.fn() }];
  await new Promise((resolve) => {
    expect(storeFlags(cluster, { location }, { logger, onLate: resolve, retryMs: 1 })).toBe(false);
    rmSync(cluster.layout.backupConfigFile);
  });
  expect(logger.error).toHaveBeenCalledOnce();
  expect(readBackupConfig(cluster)?.location).toBe(location);
});
