/** Rules of feature level 2 whose violations the simulator cannot bring about. */

import { describe, expect, it } from 'vitest';

import type { ClientCommand, Command } from '../../../../src/core/store/kv/operations/command.ts';
import { NativePolls } from '../../../../src/core/node/replica/watch/native-polls.ts';
import { decodeClientRequest, encodeClientRequest } from '../../../../src/core/store/wire/index.ts';
import { ReplicaWorld } from '../../../support/replica-world.ts';
import { bodyOf } from '../../store/wire/frames.ts';

describe('a client', () => {
  it.each<Command>([
    { kind: 'clock', logMs: 1e9, wallMs: 0 },
    { kind: 'level', level: 2 },
    { kind: 'configure', sessionLimit: 1, oneShotLimit: 1 },
  ])('cannot send a $kind entry (O9)', (command) => {
    const body = { kind: 'execute', command: command as ClientCommand } as const;
    const frame = encodeClientRequest({ id: 1, deadlineMs: 100, body });
    expect(decodeClientRequest(bodyOf(frame)).ok).toBe(false);
  });
});

describe('an idle leader', () => {
  it('sleeps for at most five ticks while a key has a deadline (V10)', () => {
    const world = new ReplicaWorld(3);
    const leader = world.elect();
    const value = { kind: 'u64', value: 1n } as const;
    leader.write({ kind: 'put', key: 'k', value, condition: undefined, ttlMs: 600_000 });
    world.ticks(300);
    const sleeps = Array.from({ length: 60 }, () => {
      world.ticks(1);
      return leader.replica.quietTicks;
    });
    expect(Math.max(...sleeps)).toBe(5);
  });
});

describe('a lock waiter', () => {
  it('learns that a loaded snapshot has given it the lock (W6)', () => {
    const stateMachine = {
      appliedIdx: 5,
      store: {
        wrongTypeOf: () => undefined,
        stateOfTicket: () =>
          stateMachine.appliedIdx > 7
            ? ({ kind: 'held', fence: 7 } as const)
            : ({ kind: 'waiting' } as const),
      },
    };
    const polls = new NativePolls({ stateMachine });
    const replies: unknown[] = [];
    polls.submit(
      {
        sink: { reply: (_id, body) => replies.push(body) },
        requestId: 1,
        arrivedAtMs: 0,
        deadlineAtMs: 9_000,
      },
      { kind: 'ticket', ticket: 3, waitMs: 5_000 },
    );
    polls.answer(0);
    expect(replies).toEqual([]);
    polls.onLoaded((stateMachine.appliedIdx = 9));
    polls.answer(1);
    expect(replies).toEqual([{ kind: 'ticket', state: { kind: 'held', fence: 7 } }]);
  });
});
