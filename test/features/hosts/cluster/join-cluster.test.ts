/** Only the key that redeemed an invitation can repeat the join, so it must not be lost. */

import { readdirSync } from 'node:fs';
import { beforeEach, expect, it, vi } from 'vitest';

import { joinCluster } from '../../../../src/features/hosts/cluster/join-cluster.ts';
import { OmnikvError, type ErrorId } from '../../../../src/core/base/errors.ts';
import { CLUSTER_FEATURES } from '../../../../src/features/cluster.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';

const invitation = `127.0.0.1:1,127.0.0.1:2/${'A'.repeat(32)}`;
let directory: string;

beforeEach(() => {
  directory = testDirectory();
});

it.each<[ErrorId, ErrorId, number]>([
  ['OMNIKV_CERTIFICATE', 'OMNIKV_INVITATION_REJECTED', 0],
  ['OMNIKV_CERTIFICATE', 'OMNIKV_CERTIFICATE', 0],
  ['OMNIKV_TIMEOUT', 'OMNIKV_INVITATION_REJECTED', 1],
  ['OMNIKV_UNREACHABLE', 'OMNIKV_DISK_FULL', 1],
  ['OMNIKV_CERTIFICATE', 'OMNIKV_PROTOCOL', 1],
])('after %s and %s, join keeps %i keys', async (first, second, keyCount) => {
  const callNode = vi
    .fn()
    .mockRejectedValueOnce(new OmnikvError(first, 'failed'))
    .mockRejectedValue(new OmnikvError(second, 'failed'));
  await expect(
    joinCluster({ features: CLUSTER_FEATURES, directory, invitation }, callNode),
  ).rejects.toThrow('failed');
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  expect(names.filter((name) => name.endsWith('.key'))).toHaveLength(keyCount);
  expect(names.includes('.gitignore')).toBe(keyCount > 0);
});
