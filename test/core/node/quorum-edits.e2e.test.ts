/**
 * M12: no order of edits, restarts, hand-overs and cuts makes two sides acknowledge.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';

import { TempCluster } from '../../support/temp-cluster.ts';

const SIZES = 'flexible_quorum = { read_quorum_size = 3, write_quorum_size = 1 }';
let cluster: TempCluster;

beforeEach(async () => {
  cluster = new TempCluster();
  await cluster.ok('init', '--nodes', '3');
});
afterEach(() => cluster.dispose());

function edit(pids: readonly number[], line: string): void {
  for (const pid of pids) {
    const path = cluster.path('config', `node${pid}.toml`);
    const text = readFileSync(path, 'utf8');
    const edited = text.replace(/^(# )?flexible_quorum = .*$/m, line);
    expect(edited).not.toBe(text);
    writeFileSync(path, edited);
  }
}

describe('editing the quorum sizes of a cluster', () => {
  it('stops no running node, blocks restarts, and names the line to restore', async () => {
    await cluster.ok('start');
    await cluster.ok('put', 'key', '5');
    edit([1, 2, 3], SIZES);
    for (const command of [['restart', '1'], ['restart'], ['restart', '--rolling']]) {
      const refused = await cluster.json(...command);
      expect([refused.status, refused.error?.code]).toEqual([78, 'OMNIKV_CONFIG_CHANGED']);
      expect(refused.error?.message).toContain('2 to lead and 2 to accept, the configuration says');
      expect(refused.error?.suggestions.join()).toContain('{ read_quorum_size = 2,');
    }
    await cluster.statusOnce(0);
    const status = await cluster.run(['status']);
    expect(status.stderr).toContain('the data of node 1 was written with');
    expect(status.stderr).not.toContain('omnikv restart');
    await cluster.ok('crash', '1');
    expect((await cluster.json('recover', '1')).error?.code).toBe('OMNIKV_CONFIG_CHANGED');
    await cluster.ok('put', 'key', '6');
    edit([1, 2, 3], '# flexible_quorum = none');
    await cluster.ok('recover', '1');
    expect(await cluster.ok('get', 'key')).toBe('6');
  });

  it("blocks a node without data if its peers' data disagrees, and does not change the diagnosis", async () => {
    await cluster.ok('start', '1,2');
    await cluster.ok('put', 'key', '5');
    edit([1, 2, 3], 'flexible_quorum = { read_quorum_size = 1, write_quorum_size = 3 }');
    expect((await cluster.json('start', '3')).error?.code).toBe('OMNIKV_CONFIG_CHANGED');
    expect(await cluster.statusOnce(3)).toMatchObject({ health: 'degraded' });
    expect(await cluster.json('why')).toMatchObject({ status: 0, isStuck: false });
    edit([1, 2, 3], '# flexible_quorum = none');
    await cluster.ok('start', '3');
  });

  it('before the first start blocks only the node that differs, until it agrees', async () => {
    edit([1], SIZES);
    expect((await cluster.json('start', '1')).error?.code).toBe('OMNIKV_INVALID_CONFIG');
    await cluster.ok('start', '2,3');
    await cluster.ok('put', 'key', '5');
    // Now all files agree, but not with the data of the others.
    edit([2, 3], SIZES);
    expect((await cluster.json('start', '1')).error).toMatchObject({
      code: 'OMNIKV_CONFIG_CHANGED',
      message: expect.stringContaining('the data of node 2') as string,
    });
    edit([1, 2, 3], '# flexible_quorum = none');
    await cluster.ok('start', '1');
    await cluster.ok('wait', '--for', 'synced');
    expect(await cluster.ok('get', 'key')).toBe('5');
  });
});
