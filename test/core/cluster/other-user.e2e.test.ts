/** A command that root runs must not lock the owner out of a cluster. Changing owners needs root. */

import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { beforeEach, describe, expect, it } from 'vitest';

import { changeMembers } from '../../../src/core/admin/index.ts';
import { healLinks } from '../../../src/lab/faults/link-faults.ts';
import {
  destroyCluster,
  localProvisioner,
  recoverNodes,
  restartNodes,
  stopNodes,
} from '../../../src/core/cluster/index.ts';
import { withOwnerAdvice } from '../../../src/core/base/platform/node/ownership.ts';
import { systemError } from '../../../src/core/base/system-error.ts';
import { fakeCluster, initAt, type FakeCluster } from '../../support/fake-cluster.ts';

const OWNER = 23_456;

describe.runIf(process.geteuid?.() === 0)('a cluster of another user', () => {
  let fake: FakeCluster;
  const filesOfRoot = () =>
    execFileSync('find', [fake.root, '-user', 'root'], { encoding: 'utf8' });

  beforeEach(async () => {
    fake = await fakeCluster({ nodeCount: 1 });
    execFileSync('chown', ['-R', String(OWNER), fake.root]);
  });

  const change = { addedCount: 1, removed: [], timeoutMs: 1_000 };
  it.each<[string, () => Promise<unknown>]>([
    ['recover', () => recoverNodes(fake.cluster, { pids: [1] })],
    ['restart', () => restartNodes(fake.cluster, { pids: [1], mode: 'atOnce' })],
    ['heal', () => healLinks(fake.cluster, {})],
    ['member add', () => changeMembers(fake.cluster, localProvisioner(fake.cluster), change)],
    ['init --force', () => initAt(fake.directory, { nodeCount: 1, mode: 'replace' })],
  ])('rejects %s, which creates files', async (_name, run) => {
    await expect(run()).rejects.toMatchObject({ code: 'OMNIKV_WRONG_USER' });
    expect(filesOfRoot()).toBe('');
  });

  it('can be stopped and destroyed, even without run/, and is left with no root-owned file', async () => {
    await stopNodes(fake.cluster, { pids: [1] });
    rmSync(fake.cluster.layout.runDirectory, { recursive: true });
    await stopNodes(fake.cluster, { pids: [1] });
    expect(filesOfRoot()).toBe('');
    await destroyCluster(fake.cluster, {});
    expect(readdirSync(fake.directory)).toEqual([]);
  });

  it('tells its owner how to fix a root-owned file', () => {
    const path = fake.cluster.layout.runFile(1);
    writeFileSync(path, '', { mode: 0o600 });
    let advised;
    process.seteuid?.(OWNER);
    try {
      readFileSync(path);
    } catch (error) {
      advised = withOwnerAdvice(systemError(error));
    } finally {
      process.seteuid?.(0);
    }
    expect(advised?.message).toContain(`${path} belongs to root`);
    expect(advised?.suggestions).toContain(
      `sudo chown -R ${OWNER}:${process.getegid?.()} ${fake.directory}/`,
    );
  });
});
