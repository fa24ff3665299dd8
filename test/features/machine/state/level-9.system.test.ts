/** The directory of a machine at feature level 9 keeps opening, and its checksums keep their meaning. */

import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

import { replicate } from '../../../../src/index.ts';
import { silentLogger } from '../../../../src/core/base/platform/node/file-logger.ts';
import type { AnyMachine } from '../../../../src/features/machine/state/machine.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';
import { bankWith } from '../replica/verification-scenarios.ts';
import { unpackFixture } from '../../../support/unpack-fixture.ts';

it('stops other code at a recorded state, opens with its own, and gives a new field its value', async () => {
  const root = testDirectory();
  const dir = join(root, 'machine');
  unpackFixture('level-9/machine', dir);
  chmodSync(join(dir, 'data'), 0o700);
  const stateWith = async (machine: AnyMachine): Promise<object> => {
    const peers = { 1: join(root, '1.sock') };
    const options = { dir, node: 1, peers, deadlineMs: 60_000, logger: silentLogger };
    await using node = await replicate(machine, options);
    return await node.read((state) => state);
  };

  await expect(stateWith(bankWith(5))).rejects.toMatchObject({
    code: 'OMNIKV_COMMAND_DIVERGED',
    message: expect.stringContaining('has another state'),
    suggestions: ['old code', 'revision', 'isChecked'].map((way) => expect.stringContaining(way)),
  });
  const bank = bankWith(1);
  expect(await stateWith(bank)).toEqual({ balance: 890, padding: '' });
  const initial = (): object => ({ ...bank.initial(), refunds: 0 });
  expect(await stateWith({ ...bank, initial })).toEqual({ balance: 890, padding: '', refunds: 0 });
});
