/**
 * Where `connect` looks for the cluster: `dir`, then OMNIKV_DIR. These tests need no running node.
 */

import { mkdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';

import { connect, type ConnectOptions } from '../../../src/client.ts';
import { initCluster } from '../../../src/core/cluster/index.ts';
import * as library from '../../../src/index.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';
import { testDirectory } from '../../support/temporary-directory.ts';

let root: string;

beforeEach(async () => {
  root = testDirectory();
  const environment = { temporaryDirectory: tmpdir() };
  for (const name of ['one', 'two']) {
    const directory = join(root, name);
    mkdirSync(directory);
    await initCluster({
      features: CLUSTER_FEATURES,
      directory,
      nodeCount: 1,
      mode: 'new',
      environment,
    });
  }
});

afterEach(() => {
  vi.unstubAllEnvs();
});

/** The error message of a call to stopped nodes, which names the socket. */
async function placeOf(options?: ConnectOptions): Promise<string> {
  const kv = await connect({ ...options, deadlineMs: 50 });
  const error: unknown = await kv.get('key').catch((cause: unknown) => cause);
  await kv.close();
  expect(error).toMatchObject({ code: 'OMNIKV_UNREACHABLE' });
  return (error as Error).message;
}

it('connect uses the given directory, and otherwise OMNIKV_DIR', async () => {
  vi.stubEnv('OMNIKV_DIR', join(root, 'one'));
  expect(await placeOf()).toContain(join(root, 'one'));
  expect(await placeOf({ dir: join(root, 'two') })).toContain(join(root, 'two'));
});

it('connect names a directory that holds no cluster, and says how to choose another', async () => {
  await expect(connect({ dir: root })).rejects.toMatchObject({
    code: 'OMNIKV_NOT_A_CLUSTER',
    message: expect.stringContaining(root) as string,
    suggestions: [expect.stringContaining('connect({ dir })')],
  });
  await expect(connect({ dir: '' })).rejects.toMatchObject({ code: 'OMNIKV_USAGE' });
});

it('connect of the main entry point opens the same handle', async () => {
  const kv = await library.connect({ dir: join(root, 'one'), deadlineMs: 50 });
  await expect(kv.get('key')).rejects.toMatchObject({ code: 'OMNIKV_UNREACHABLE' });
  await kv.close();
  await expect(library.connect({ dir: root })).rejects.toMatchObject({
    code: 'OMNIKV_NOT_A_CLUSTER',
  });
});
