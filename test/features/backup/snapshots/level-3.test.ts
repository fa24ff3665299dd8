/** The files of a cluster at feature level 3 keep opening. */

import { join } from 'node:path';
import { expect, it } from 'vitest';

import { readAddressesFile } from '../../../../src/core/config/addresses-file.ts';
import { nodeFileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import { recordedFiles } from './recorded-state.ts';

const DIGEST = 'e12aa9490b37c6fc';

const { root, stateOf } = recordedFiles('level-3');

it.each(['node1', 'state.backup'])('%s has the recorded state', async (name) => {
  const state = await stateOf(name);
  expect([state.digest(), state.level, state.store.keyCount]).toEqual([DIGEST, 3, 4]);
  expect(state.access).toMatchObject({
    lastPid: 4,
    nodes: [{ standing: 'member' }, { standing: 'invited' }, { standing: 'reserved' }],
    grants: [
      { role: 'writer', name: 'shop', prefix: 'shop/' },
      { role: 'admin', name: 'ada', prefix: '' },
    ],
  });
  const cached = readAddressesFile(nodeFileSystem, join(root, 'node1/addresses.json'));
  expect(cached?.nodes).toEqual(state.access.nodes);
});
