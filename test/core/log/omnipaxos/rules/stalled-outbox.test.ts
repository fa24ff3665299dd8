/** Retries do not pile up behind a stalled disk, because each would move the same entries again (L8). */

import { expect, it } from 'vitest';

import {
  acceptDecide,
  ballot,
  prepare,
  RESEND_TICKS,
  StepNode,
} from '../../../../support/step-node.ts';

it('a candidate sends each peer one Prepare after a stall', () => {
  const node = new StepNode({ flushes: 'whenTold' });
  node.input(() => node.omniPaxos.tryBecomeLeader()).tick(50 * RESEND_TICKS);
  expect(node.sent()).toEqual([]);
  expect(node.flush().sentMessages()).toMatchObject([
    { to: 1, body: { kind: 'prepare' } },
    { to: 3, body: { kind: 'prepare' } },
  ]);
});

it("a voter sends its suffix once after a stall, for the candidate's latest ballot", () => {
  const node = new StepNode({ flushes: 'whenTold' }).follow(ballot(1, 1), ['a']);
  for (const n of [2, 2, 2, 3, 3]) node.receive(3, prepare(ballot(n, 3)));
  expect(node.sent()).toEqual([]);
  expect(node.flush().sent()).toMatchObject([
    { kind: 'promise', ballot: ballot(3, 3), suffix: { entries: ['a'] } },
  ]);
});

it('a follower asks a new leader for one Prepare after a stall', () => {
  const node = new StepNode({ flushes: 'whenTold' }).follow(ballot(1, 1));
  node.receive(1, acceptDecide(ballot(1, 1), 0, ['a']));
  for (let i = 0; i < 5; i++)
    node.receive(3, acceptDecide(ballot(2, 3), 0, ['b'])).tick(RESEND_TICKS);
  expect(node.flush().sentOf('prepareRequest', 3)).toHaveLength(1);
});

it('a repeated Promise does not make the first one wait for later writes', () => {
  const n = ballot(1, 1);
  const node = new StepNode({ flushes: 'whenTold' }).follow(n);
  node
    .receive(1, acceptDecide(n, 0, ['a']))
    .receive(1, prepare(n))
    .startFlush();
  node.receive(1, acceptDecide(n, 1, ['b'])).receive(1, prepare(n));
  expect(node.completeFlush().sentOf('promise')).toMatchObject([{ acceptedIdx: 1 }]);
});
