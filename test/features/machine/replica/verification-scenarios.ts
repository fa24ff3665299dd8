/** Nodes whose results or states differ from the log's. The bug bank runs these scenarios too. */

import assert from 'node:assert/strict';

import type { OmnikvError } from '../../../../src/core/base/errors.ts';
import { MAX_COMPARED_STATE_BYTES } from '../../../../src/core/base/limits.ts';
import type { AnyMachine } from '../../../../src/features/machine/state/machine.ts';
import { machineCluster } from './machine-cluster.ts';

type Cluster = ReturnType<typeof machineCluster>;

interface Account {
  balance: number;
}

interface Withdrawal {
  readonly amount: number;
  readonly isQuiet?: boolean;
  readonly padding?: string;
}

/** A quiet withdrawal has no result, so only the state shows its fee. */
export function bankWith(fee: number, paddingBytes = 0): AnyMachine {
  return {
    name: 'bank/1',
    initial: () => ({ balance: 1_000, padding: 'x'.repeat(paddingBytes) }),
    apply(account: Account, { amount, isQuiet }: Withdrawal) {
      if (amount < 0) throw new Error('the amount is negative');
      account.balance -= amount + fee;
      return isQuiet === true ? 'done' : account.balance;
    },
  };
}

export function balancesIn(cluster: Cluster): number[] {
  return cluster.states().map((state) => (state as Account).balance);
}

/** Once a majority has stopped, the last node may never learn that the command was decided. */
export function assertStopped(
  cluster: Cluster,
  who: number | 'majority',
  what: 'result' | 'state',
): void {
  const failures = cluster.failures() as OmnikvError[];
  const count = who === 'majority' ? Math.max(2, failures.length) : who;
  assert.deepEqual(
    failures.map(({ code, message }) => [code, /has another (\w+)/.exec(message)?.[1]]),
    new Array(count).fill(['OMNIKV_COMMAND_DIVERGED', what]),
  );
  assert.match(failures[0]!.suggestions.join(), /old code.*revision.*isChecked/);
}

/** Returns a cluster whose balance was 890, and all of whose nodes have stopped with another fee. */
export function stoppedByAnotherFee(isQuiet: boolean): Cluster {
  const cluster = machineCluster(bankWith(1));
  for (let count = 0; count < 10; count++) cluster.submit({ amount: 10, isQuiet });
  cluster.deploy(bankWith(5));
  assertStopped(cluster, 3, isQuiet ? 'state' : 'result');
  return cluster;
}

export function otherResultStopsTheReplay(): void {
  stoppedByAnotherFee(false);
}

export function otherStateStopsTheReplay(): void {
  stoppedByAnotherFee(true);
}

export function raisedRevisionGoesOn(): void {
  const cluster = stoppedByAnotherFee(false);
  cluster.deploy({ ...bankWith(5), revision: 1 });
  assert.deepEqual([cluster.submit({ amount: 5 }), cluster.failures()], [840, []]);
  // The new revision is checked like the old one.
  cluster.deploy({ ...bankWith(6), revision: 1 });
  assertStopped(cluster, 'majority', 'result');
}

/** The state is too large for the leader's budget, so only a snapshot leads to a comparison. */
export function largeStateIsComparedBeforeItsSnapshot(): void {
  const bank = (fee: number): AnyMachine => bankWith(fee, MAX_COMPARED_STATE_BYTES);
  const cluster = machineCluster(bank(1), { snapshotBytes: 4_096 });
  const { world, followers, submit, deploy } = cluster;
  const [{ pid }, other] = followers;
  deploy(bank(5), [pid]);
  let count = 0;
  for (; other.disk.state().snapshotIdx === 0; count++) submit({ amount: 1, isQuiet: true });
  world.ticks(50);
  assertStopped(cluster, 1, 'state');
  assert.equal(world.node(pid).disk.state().snapshotIdx, 0);
  deploy(bank(1), [pid]);
  assert.deepEqual(cluster.failures(), []);
  assert.deepEqual(balancesIn(cluster), new Array(3).fill(1_000 - 2 * count));
}

/** A command that fails passes the snapshot point, and no state is compared at such a command. */
export function snapshotWaitsForComparison(): void {
  const bank = (fee: number): AnyMachine => bankWith(fee, MAX_COMPARED_STATE_BYTES);
  const cluster = machineCluster(bank(1), { snapshotBytes: 4_096 });
  const { world, followers, submit } = cluster;
  const [{ pid }, other] = followers;
  cluster.deploy(bank(5), [pid]);
  submit({ amount: 1, isQuiet: true });
  submit({ amount: -1, padding: 'x'.repeat(4_096) });
  world.ticks(100);
  submit({ amount: 1, isQuiet: true });
  world.until(() => other.disk.state().snapshotIdx > 0);
  assertStopped(cluster, 1, 'state');
  assert.equal(world.node(pid).disk.state().snapshotIdx, 0);
}

/** One node gets the new code before the first snapshot, and so lacks the field that the others keep. */
export function droppedFieldStopsNoNode(): void {
  const current = bankWith(1);
  const former = { ...current, initial: () => ({ ...current.initial(), unused: true }) };
  const cluster = machineCluster(former, { snapshotBytes: 4_096 });
  const { world, followers, submit, deploy } = cluster;
  const [early, late] = followers;
  deploy(current, [early.pid]);
  while (late.disk.state().snapshotIdx === 0) submit({ amount: 1 });
  world.ticks(50);
  deploy(current);
  assert.equal(new Set(cluster.states().map((state) => 'unused' in state)).size, 2);
  assert.equal(typeof submit({ amount: 1 }), 'number');
  assert.deepEqual(cluster.failures(), []);
}
