/** The files of a cluster at feature level 3 keep opening. */

import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

import { backupSource, nodeSource } from '../../../../src/features/backup/snapshots/index.ts';
import { readAddressesFile } from '../../../../src/core/config/addresses-file.ts';
import { nodeFileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import { ROOT } from '../../../style/sources.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';
import { load } from './recorded-state.ts';

const FIXTURE = join(ROOT, 'test/fixtures/level-3');
const DIGEST = 'e12aa9490b37c6fc';

it('the snapshot and log of a node, and its backup, have the recorded state', async () => {
  const path = testDirectory();
  cpSync(join(FIXTURE, 'node1'), path, { recursive: true });
  for (const source of [
    await nodeSource(path),
    await backupSource(join(FIXTURE, 'state.backup')),
  ]) {
    const state = load(source);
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
