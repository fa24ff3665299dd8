/** Nodes whose log has the effects of a user's machine. The bug bank runs these scenarios too. */

import assert from 'node:assert/strict';

import { SLICE_MS } from '../../../../src/core/base/limits.ts';
import { decodeCommand } from '../../../../src/core/store/kv/operations/command-codec.ts';
import type { AnyMachine } from '../../../../src/features/machine/state/machine.ts';
import { AppliedCommands } from '../../../../src/features/machine/replica/applied-commands.ts';
import * as ledger from '../state/releases.ts';
import { machineCluster, type MachineClusterOptions } from './machine-cluster.ts';

const START = ledger.OPENING_BALANCE;
const pay = (amount: number, noteBytes?: number) => ({ type: 'pay', amount, noteBytes });

function clusterOf(machine: AnyMachine, options: MachineClusterOptions = {}) {
  const cluster = machineCluster(machine, { ...options, logsEffects: true });
  const assertAll = (expected: Partial<ledger.Ledger>): void => {
    cluster.world.ticks(50);
    assert.deepEqual(cluster.failures(), []);
    assert.equal(new Set(cluster.world.nodes.map((node) => node.stateMachine.digest())).size, 1);
    for (const state of cluster.states()) assert.partialDeepStrictEqual(state, expected);
  };
  return { ...cluster, assertAll };
}

export function releaseRewritesNoHistory(): void {
  const { submit, deploy, assertAll } = clusterOf(ledger.first);
  assert.deepEqual(submit(pay(100)), { number: 1, balance: START - 100 });
  deploy(ledger.withFees);
  assertAll({ balance: START - 100, fees: 0 });
  submit(pay(100));
  submit({ type: 'refund', amount: 50 });
  deploy(ledger.first);
  assertAll({ balance: START - 155, fees: 5, count: 3 });
}

export function onlyTheLeaderRunsApply(): void {
  let callCount = 0;
  const apply: AnyMachine['apply'] = (...given) => {
    callCount += 1;
    return (ledger.first as AnyMachine).apply(...given);
  };
  const { submitAll, deploy, assertAll } = clusterOf({ ...ledger.first, apply });
  submitAll([pay(1), { type: 'bounce', amount: 7 }, pay(2)]);
  deploy({ ...ledger.first, apply });
  assertAll({ balance: START - 3 });
  assert.equal(callCount, 3);
}

/** The first piece of a record is decided, and the leader that has the others is lost. */
export function cutRecordCountsForNothing(): void {
  const { world, leader, followers, send, submit, assertAll } = clusterOf(ledger.first);
  submit(pay(1));
  const { omniPaxos } = leader;
  const appendNow = omniPaxos.appendNow.bind(omniPaxos);
  omniPaxos.appendNow = (entries) => {
    const decoded = decodeCommand(entries[0]!);
    const piece = decoded.ok && decoded.value.kind === 'outcomes' && decoded.value.effects;
    return !(piece && piece.offset > 0) && appendNow(entries);
  };
  const answer = send(leader, pay(10, 600_000));
  world.ticks(5);
  assert.equal(omniPaxos.getDecidedIdx(), omniPaxos.getAcceptedIdx());
  assert.equal(answer(), undefined);
  world.crash(leader.pid);
  world.until(() => followers.includes(world.serving()!));
  assert.deepEqual(submit(pay(100)), { number: 3, balance: START - 111 });
  world.restart(leader.pid);
  assertAll({ balance: START - 111, count: 3 });
}

export function olderSaveHandsOver(): void {
  const { world, submit, send, deploy, assertAll } = clusterOf(ledger.savingFees);
  submit(pay(1));
  deploy(ledger.savingFirst, [1, 2]);
  world.elect().replica.handOver({ to: 1, timeoutMs: 1_000 }, () => undefined);
  world.until(() => world.serving()?.pid === 1);
  const answer = send(world.node(1), pay(1));
  world.until(() => answer() !== undefined);
  assert.deepEqual(answer(), { number: 2, balance: START - 12 });
  assert.equal(world.serving()?.pid, 3);
  deploy(ledger.savingFees);
  assertAll({ fees: 10 });
}

export function completeRollbackRejectsUntilRevisionIsRaised(): void {
  const { world, submit, deploy, assertAll } = clusterOf(ledger.savingFees);
  submit(pay(1));
  deploy(ledger.savingFirst);
  assert.match(submit(pay(1)) as string, /state\.fees.*raise the revision/);
  const leader = world.elect();
  assert.match(submit(pay(1)) as string, /state\.fees/);
  assert.equal(world.serving(), leader);
  deploy({ ...ledger.savingFirst, revision: 1 });
  assert.deepEqual(submit(pay(1)), { number: 2, balance: START - 7 });
  // A rollout lets the release that adds the field lead again, which must not use the revision up.
  deploy(ledger.savingFees);
  submit(pay(1));
  deploy({ ...ledger.savingFirst, revision: 1 });
  assert.deepEqual(submit(pay(1)), { number: 4, balance: START - 14 });
  assertAll({ count: 4 });
}

const counter = (step: number): AnyMachine => ({
  name: 'counter/1',
  isChecked: false,
  initial: () => ({ count: 0 }),
  apply(state: { count: number }) {
    if (step === 0) throw new Error('this release knows no such command');
    return (state.count += step);
  },
});

function finishUpgrade({ world }: ReturnType<typeof clusterOf>): void {
  const leader = world.elect();
  const body = { kind: 'finishUpgrade', level: 10 } as const;
  leader.replica.submit(leader, { id: 9_000, deadlineMs: 1_000, body, commandBytes: undefined });
  world.ticks(50);
  assert.equal(leader.stateMachine.level, 10);
}

export function upgradeEndsDifferencesAndOldCommands(): void {
  const cluster = clusterOf(counter(1), { oldCommands: [0, 0], snapshotBytes: 2 ** 20 });
  const { world, followers, submit, deploy, states } = cluster;
  assert.equal(submit(0), 3);
  deploy(counter(100), [followers[0].pid]);
  assert.equal(new Set(states().map((state) => JSON.stringify(state))).size, 2);
  const count = (cluster.stateOf(world.elect()) as { count: number }).count;
  finishUpgrade(cluster);
  // This code would stop at the old commands, so no node may need them any more.
  deploy(counter(0));
  for (const state of states()) assert.deepEqual(state, { count });
  deploy(counter(1));
  assert.equal(submit(0), count + 1);
  assert.deepEqual(cluster.failures(), []);
}

export function feedSkipsNoCommand(): void {
  const cluster = clusterOf(counter(1), { oldCommands: [0], snapshotBytes: 2_048 });
  const { leader, submit } = cluster;
  const levelIdx = leader.stateMachine.appliedIdx;
  finishUpgrade(cluster);
  const resultsFrom = (fromIdx: number): string[] | undefined => {
    const reader = new AppliedCommands(leader.replica.decidedLog, fromIdx, levelIdx);
    const { appliedIdx } = leader.stateMachine;
    const results: string[] = [];
    while (reader.nextIdx < appliedIdx) {
      const found = reader.read(appliedIdx);
      if (found === undefined) return undefined;
      results.push(...found.map(({ result }) => result));
    }
    return results;
  };
  submit(0);
  assert.deepEqual([resultsFrom(levelIdx), resultsFrom(1)], [['2'], undefined]);
  for (let count = 0; count < 20; count++) submit('x'.repeat(500));
  assert.ok(leader.omniPaxos.getCompactedIdx() > levelIdx);
  assert.equal(resultsFrom(levelIdx), undefined);
}

/** With `save`, the first command of a batch has the patch of all. A query runs between two turns. */
export function queryIndexMatchesItsState(): void {
  const { world, leader, applicationOf, submitAll } = clusterOf({
    name: 'last/1',
    isChecked: false,
    initial: () => ({ lastIdx: 0 }),
    apply: (state, _command, { index }) => Reflect.set(state, 'lastIdx', index),
    save: (state) => state,
    restore: (saved) => saved as object,
  });
  const application = applicationOf(leader);
  const { scheduler } = world;
  const applyEffect = application.applyEffect.bind(application);
  application.applyEffect = (effect) => {
    applyEffect(effect);
    if (effect.patch !== '') scheduler.sleep(SLICE_MS);
  };
  const runDeferred = scheduler.runDeferred.bind(scheduler);
  let aheadCount = 0;
  scheduler.runDeferred = () => {
    runDeferred();
    const { lastIdx } = application.current as { lastIdx: number };
    aheadCount = Math.max(aheadCount, lastIdx - application.effectsRange!.lastIdx);
  };
  const commands = Array.from({ length: 200 }, () => 0);
  assert.ok(submitAll(commands).every((result) => result === true));
  assert.equal(aheadCount, 0, 'the feed would repeat commands that the state already has');
}
