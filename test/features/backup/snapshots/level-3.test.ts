/** The files of a cluster at feature level 3 keep opening. */

import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { backupSource, nodeSource } from '../../../../src/features/backup/snapshots/index.ts';
import { readAddressesFile } from '../../../../src/core/config/addresses-file.ts';
import { KvStateMachine } from '../../../../src/core/store/kv/kv-state-machine.ts';
import { nodeFileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import { ROOT } from '../../../style/sources.ts';

const FIXTURE = join(ROOT, 'test/fixtures/level-3');
const DIGEST = 'e12aa9490b37c6fc';

it('the snapshot and log of a node, and its backup, have the recorded state', async () => {
  const path = mkdtempSync(join(tmpdir(), 'omnikv-level-3-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  cpSync(join(FIXTURE, 'node1'), path, { recursive: true });
  for (const source of [
    await nodeSource(path),
    await backupSource(join(FIXTURE, 'state.backup')),
  ]) {
    const state = new KvStateMachine();
    for (const part of source.parts()) state.load(part);
    state.endLoading(source.snapshotIdx);
    source.close();
    expect([state.digest(), state.level, state.store.keyCount]).toEqual([DIGEST, 3, 4]);
    expect(state.access).toMatchObject({
      lastPid: 4,
      nodes: [{ standing: 'member' }, { standing: 'invited' }, { standing: 'reserved' }],
      grants: [
        { role: 'writer', name: 'shop', prefix: 'shop/' },
        { role: 'admin', name: 'ada', prefix: '' },
      ],
    });
    const cached = readAddressesFile(nodeFileSystem, join(path, 'addresses.json'));
    expect(cached?.nodes).toEqual(state.access.nodes);
  }
});
