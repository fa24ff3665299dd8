/** What a node logs about protocol events. */

import { expect, it, vi } from 'vitest';

import { ZERO_BALLOT } from '../../../../src/core/log/omnipaxos/model/ballot.ts';
import { silentLogger } from '../../../../src/core/base/platform/node/file-logger.ts';
import { ProtocolLog } from '../../../../src/core/log/omnipaxos/protocol-log.ts';
import { ManualScheduler } from '../../../support/manual-scheduler.ts';

it('a node that catches up logs its transfers once a second, and omits no other event', () => {
  const clock = new ManualScheduler();
  const info = vi.fn<(event: string) => void>();
  const log = new ProtocolLog({ clock, logger: { ...silentLogger, info } });
  for (let toIdx = 0; toIdx < 300; toIdx++) {
    log.write({ kind: 'decidedTransfer', from: 1 + (toIdx % 3), toIdx, isLast: true });
    log.write({ kind: 'leaderKnown', ballot: ZERO_BALLOT });
    clock.advance(10);
  }
  const countOf = (name: string) => info.mock.calls.filter(([event]) => event === name).length;
  expect([countOf('decided-transfer'), countOf('leader-known')]).toEqual([3, 300]);
});
