/**
 * A cluster without /proc, abstract sockets or direct writes. The test disables these Linux
 * features, and records every attempt to use them.
 */

import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect, it } from 'vitest';

import { removeDirectoryInUse } from '../../support/remove-directory.ts';
import { TempCluster } from '../../support/temp-cluster.ts';

const NO_LINUX = fileURLToPath(new URL('../../support/no-linux.cjs', import.meta.url));

let cluster: TempCluster;

beforeEach(() => {
  cluster = new TempCluster('lab with ö');
});

afterEach(async () => {
  await cluster.dispose();
});

/** The environment of both the command and the nodes. */
function environment(platform: string): Readonly<Record<string, string>> {
  const options = `--require ${NO_LINUX}`;
  return {
    OMNIKV_PLATFORM: platform,
    OMNIKV_TEST_ASKED: cluster.path('asked'),
    NODE_OPTIONS: options,
    OMNIKV_NODE_OPTIONS: options,
  };
}

async function ok(...args: readonly string[]): Promise<string> {
  const result = await cluster.run(args, { environment: environment('portable') });
  expect(result.status, `omnikv ${args.join(' ')}\n${result.stdout}${result.stderr}`).toBe(0);
  return result.stdout.trim();
}

function asked(): string {
  return existsSync(cluster.path('asked')) ? readFileSync(cluster.path('asked'), 'utf8') : '';
}

it('a cluster starts, loses its leader, recovers and stops without Linux-only features', async () => {
  await ok('init', '--nodes', '3');
  await ok('start');
  await ok('put', 'key', '5');
  await ok('crash', 'leader');
  await ok('put', 'key', '6');
  await ok('pause', 'random', '--for', '100ms');
  await ok('recover');
  expect(await ok('get', 'key')).toBe('6');
  await cluster.statusOnce(0);
  expect(await ok('status')).toContain('leads');
  // Nodes must be found even without their run files. Retry, because they recreate files meanwhile.
  removeDirectoryInUse(cluster.path('run'));
  await ok('stop');
  expect(cluster.livingProcesses()).toEqual([]);
  await ok('verify', '--files', 'all');
  await ok('destroy', '--yes');
  expect(asked()).toBe('');
});

it("the test's guard detects a use of /proc", async () => {
  await cluster.run(['init', '--nodes', '1'], { environment: environment('') });
  expect(asked()).toContain('/proc');
});

it('nodes that were started with one kind of adapter are found with the other (S5)', async () => {
  const use = async (platform: string, ...args: readonly string[]): Promise<string> => {
    const environment = platform === '' ? undefined : { OMNIKV_PLATFORM: platform };
    const result = await cluster.run(args, { environment });
    expect(result.status, `omnikv ${args.join(' ')}\n${result.stderr}`).toBe(0);
    return result.stdout;
  };
  await use('', 'init', '--nodes', '3');
  await use('', 'start');
  expect(await use('portable', 'start')).not.toContain('started');
  await use('portable', 'crash', '2');
  await use('portable', 'recover');
  expect(await use('', 'start')).not.toContain('started');
  await use('', 'crash', '2');
  expect(cluster.livingProcesses()).toHaveLength(2);
  await use('portable', 'stop');
  expect(cluster.livingProcesses()).toEqual([]);
});
