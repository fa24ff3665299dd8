import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';

import type { Cluster } from '../../../../src/core/cluster/index.ts';
import { rereadGatewaySettings } from '../../../../src/features/redis/cluster/gateway-settings.ts';
import { ClusterLayout } from '../../../../src/core/config/cluster-layout.ts';
import { nodeFileSystem as fileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';

let directory: string;
let passwordFile: string;

beforeEach(() => {
  directory = testDirectory();
  passwordFile = join(directory, 'password');
});

async function rereadPassword(): Promise<string | undefined> {
  const cluster = { fileSystem, layout: new ClusterLayout({ directory, fileSystem }) } as Cluster;
  const previous = { port: 1, password: 'old', network: undefined, masterName: undefined };
  return (await rereadGatewaySettings(cluster, { port: 1, passwordFile }, previous)).password;
}

describe('the password of a gateway that is restarted', () => {
  it('comes from its file again', async () => {
    writeFileSync(passwordFile, 'new\n');
    expect(await rereadPassword()).toBe('new');
  });

  it('is kept if it came from a pipe, which has no writer any more', async () => {
    execFileSync('mkfifo', [passwordFile]);
    expect(await rereadPassword()).toBe('old');
  });

  it.each([0, 1_025, 100_000])('is rejected if the file has %i bytes', async (sizeBytes) => {
    writeFileSync(passwordFile, 'x'.repeat(sizeBytes));
    await expect(rereadPassword()).rejects.toMatchObject({ code: 'OMNIKV_INVALID_CONFIG' });
  });
});
