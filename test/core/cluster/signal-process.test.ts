import { afterEach, expect, it, vi } from 'vitest';

import { machine } from '../../../src/core/base/platform/machine.ts';
import { signalProcess } from '../../../src/core/cluster/processes/node-process.ts';

const IDENTITY = { osPid: 2 ** 22 + 1, startTime: 1, bootId: 'boot' };
const LIVING = { isStopped: false, isExiting: false, group: IDENTITY.osPid, nodePid: 1 };

afterEach(() => void vi.restoreAllMocks());

function denySignal(afterwards: typeof LIVING | undefined): void {
  vi.spyOn(machine.processes, 'inspect')
    .mockResolvedValueOnce(LIVING)
    .mockResolvedValue(afterwards);
  vi.spyOn(process, 'kill').mockImplementation(() => {
    throw Object.assign(new Error('kill EPERM'), { code: 'EPERM' });
  });
}

it('a node that has just become a zombie counts as gone, although macOS denies the signal', async () => {
  denySignal(undefined);
  expect(await signalProcess(IDENTITY, 'SIGTERM')).toBe(false);
});

it('a denied signal to a living node is an error', async () => {
  denySignal(LIVING);
  await expect(signalProcess(IDENTITY, 'SIGTERM')).rejects.toThrow('cannot be signalled');
});
