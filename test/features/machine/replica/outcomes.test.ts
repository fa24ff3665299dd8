/** All nodes of a user's machine agree on which commands have failed, whatever code they run. */

import { describe, expect, it } from 'vitest';

import {
  decodeCommand,
  encodeCommand,
} from '../../../../src/core/store/kv/operations/command-codec.ts';
import {
  MAX_RECORDED_FAILURES,
  SHED_MESSAGE,
} from '../../../../src/core/store/kv/operations/machine.ts';
import { commandFailure } from '../../../../src/features/machine/embedded/calls.ts';
import type { ReplicaNode } from '../../../support/replica-world.ts';
import * as scenarios from './outcome-scenarios.ts';

const { shopCluster } = scenarios;

function kindsIn({ omniPaxos }: ReplicaNode): string[] {
  return omniPaxos.readDecided(0).map((entry) => {
    const command = decodeCommand(entry);
    return command.ok ? command.value.kind : 'damaged';
  });
}

describe('with older code on some nodes', () => {
  it.each([
    ['a follower stops, names the command and keeps its data (F7)', scenarios.olderFollowerStops],
    ['a failure on the leader changes nothing on any node (F6)', scenarios.olderLeaderFailsForAll],
    ['a rollback just after an acknowledgement loses nothing (F7)', scenarios.rollbackLosesNothing],
    ['a command without a record is left to the next leader', scenarios.unrecordedCommandWaits],
    ['a retry gets the recorded failure from any leader', scenarios.retriesGetTheRecordedOutcome],
    ['a snapshot and the log after it keep all failures', scenarios.snapshotsKeepFailures],
    [
      'a machine with an old log replays its failures, and records new ones',
      scenarios.upgradeStartsTheRecords,
    ],
  ])('%s', (_, scenario) => scenario());
});

describe('the dry run of a leader', () => {
  it('leaves no trace of entries that were never decided', () =>
    scenarios.lostEntriesLeaveNoTrace());

  it('undoes a command that threw, before it runs the next (F2)', () =>
    scenarios.failuresLeaveNoTrace());

  it('rolls back only the first of many commands that throw before a change (F8)', () =>
    scenarios.earlyRejectionsNeedNoRollback());

  it.each([0, 2 ** 20])(
    'sheds commands whose rollbacks would starve others, at %i bytes (F9)',
    (bytes) => scenarios.rollbacksStarveNoCommand(bytes),
  );

  it('announces the rollback of a large state, and no other command (G27)', () =>
    scenarios.largeRollbackIsAnnounced());

  it('sends the record with its commands, so that they need one round trip', () => {
    const { world, leader, followers, send } = shopCluster();
    world.posted.length = 0;
    const answers = [send(leader, 'lamp'), send(leader, 'bad')];
    world.settle();
    expect(answers.map((answer) => answer())).toEqual([1, `node ${leader.pid} rejects bad`]);
    const sent = world.posted.filter(({ to }) => to === followers[0].pid);
    expect(sent.map(({ body }) => body.kind)).toEqual(['acceptDecide']);
  });

  it('splits a long run of failures over several records', () => {
    const { world, leader, send } = shopCluster();
    const count = 2 * MAX_RECORDED_FAILURES + 1;
    const answers = Array.from({ length: count }, (_, i) => send(leader, `bad ${i}`));
    world.settle();
    expect(answers.map((answer) => answer())).toEqual(
      answers.map((_, i) => `node ${leader.pid} rejects bad ${i}`),
    );
    expect(kindsIn(leader).filter((kind) => kind === 'outcomes')).toHaveLength(3);
  });

  it('announces its commands when it leads again after a slow one, but not for ever', () => {
    let slowMs = 0;
    const { world, leader, followers, order } = shopCluster({
      onApply: () => {
        world.scheduler.sleep(slowMs);
        slowMs = 0;
      },
    });
    const announces = (text: string): boolean => {
      world.relayed.length = 0;
      order(text);
      return world.relayed.some(({ message }) => message.kind === 'busy');
    };
    slowMs = 100;
    expect([announces('slow'), announces('lamp')]).toEqual([false, false]);
    for (const next of [followers[0], leader]) {
      world.serving()!.replica.handOver({ to: next.pid, timeoutMs: 1_000 }, () => undefined);
      world.until(() => world.serving() === next);
    }
    expect(announces('desk')).toBe(true);
    world.scheduler.advance(60_000);
    expect(announces('chair')).toBe(false);
  });
});

it('a shed command fails as overloaded, and not as if apply had thrown', () => {
  const codes = [SHED_MESSAGE, 'no lamp left'].map(
    (message) => commandFailure({ kind: 'threw', message }, []).code,
  );
  expect(codes).toEqual(['OMNIKV_OVERLOADED', 'OMNIKV_COMMAND_FAILED']);
});

it('a record has the bytes that the formats page gives, and a bounded count of failures', () => {
  const failure = { index: 7, message: 'é' };
  const record = { kind: 'outcomes', untilIdx: 9, failures: [failure] } as const;
  const bytes = Uint8Array.of(21, 9, 1, 7, 2, 0xc3, 0xa9);
  expect(encodeCommand(record)).toEqual(bytes);
  expect(decodeCommand(bytes)).toEqual({ ok: true, value: record });
  for (let length = 0; length < bytes.length; length++)
    expect(decodeCommand(bytes.subarray(0, length)).ok).toBe(false);
  const failures = new Array<typeof failure>(MAX_RECORDED_FAILURES + 1).fill(failure);
  expect(decodeCommand(encodeCommand({ ...record, failures })).ok).toBe(false);
});
