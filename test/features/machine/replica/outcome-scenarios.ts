/** Nodes of a user's machine that run different code. The bug bank runs these scenarios too. */

import assert from 'node:assert/strict';

import { SHED_MESSAGE } from '../../../../src/core/store/kv/operations/machine.ts';
import { encodeData } from '../../../../src/features/machine/state/data-codec.ts';
import type { AnyMachine } from '../../../../src/features/machine/state/machine.ts';
import type { ReplicaNode } from '../../../support/replica-world.ts';
import { answerOf, machineCluster, type MachineClusterOptions } from './machine-cluster.ts';

interface Shop {
  readonly orders: string[];
  readonly padding: string;
}

interface ShopOptions extends MachineClusterOptions {
  readonly paddingBytes?: number;
  readonly isChecked?: boolean;
  /** Called whenever a node runs a command. */
  readonly onApply?: (pid: number, order: string) => void;
  /** Called whenever a node rebuilds or copies its state. */
  readonly onRestore?: () => void;
}

/**
 * An order that begins with `bad` throws on every node, and so does one that was placed before. One that
 * begins with `void` throws before it has changed anything.
 */
function shopOf(pid: number, older: ReadonlySet<number>, options: ShopOptions): AnyMachine {
  return {
    name: 'shop/1',
    isChecked: options.isChecked,
    initial: (): Shop => ({ orders: [], padding: 'x'.repeat(options.paddingBytes ?? 0) }),
    apply({ orders }: Shop, order: string) {
      options.onApply?.(pid, order);
      if (order.startsWith('void')) throw new Error(`${order} is void`);
      const isRepeated = orders.includes(order);
      orders.push(order);
      if (isRepeated || order.startsWith('bad')) throw new Error(`node ${pid} rejects ${order}`);
      if (older.has(pid) && order.startsWith('new')) throw new Error(`node ${pid} is too old`);
      return orders.length;
    },
    save: (shop) => shop,
    restore(shop: Shop) {
      options.onRestore?.();
      return shop;
    },
  };
}

export function shopCluster(options: ShopOptions = {}) {
  const older = new Set<number>();
  const cluster = machineCluster((pid) => shopOf(pid, older, options), options);
  return {
    ...cluster,
    /** The nodes whose code throws on the orders that begin with `new`. */
    older,
    order: cluster.submit,
    ordersOf: (node: { readonly pid: number }) => (cluster.stateOf(node) as Shop).orders,
  };
}

function assertStopped(node: ReplicaNode, order: string): void {
  const [failure] = node.fatal as { code: string; message: string }[];
  assert.equal(failure?.code, 'OMNIKV_COMMAND_DIVERGED');
  assert.match(failure.message, new RegExp(`at log index \\d+.*"${order}": node \\d is too old`));
}

export function olderFollowerStops(): void {
  const { world, followers, older, order, ordersOf } = shopCluster();
  const [old, other] = followers;
  older.add(old.pid);
  assert.deepEqual([order('lamp'), order('new chair'), order('desk')], [1, 2, 3]);
  assertStopped(old, 'new chair');
  assert.deepEqual(other.fatal, []);
  world.crash(old.pid);
  older.clear();
  world.restart(old.pid);
  world.ticks(50);
  assert.deepEqual(ordersOf(old), ['lamp', 'new chair', 'desk']);
}

export function olderLeaderFailsForAll(): void {
  const { world, leader, older, send, ordersOf } = shopCluster();
  older.add(leader.pid);
  const answers = ['lamp', 'new chair', 'desk'].map((order) => send(leader, order));
  world.ticks(3);
  const results = answers.map((answer) => answer());
  assert.deepEqual(results, [1, `node ${leader.pid} is too old`, 2]);
  // The failure also stands when newer code replays the log.
  world.crash(leader.pid);
  older.clear();
  world.restart(leader.pid);
  world.ticks(100);
  for (const node of world.nodes) assert.deepEqual(ordersOf(node), ['lamp', 'desk']);
  assert.equal(new Set(world.nodes.map((node) => node.stateMachine.digest())).size, 1);
}

export function rollbackLosesNothing(): void {
  const { world, leader, older, send, ordersOf } = shopCluster();
  const answer = send(leader, 'new chair');
  world.settle();
  assert.equal(answer(), 1);
  // All nodes stop at the moment of the acknowledgement, before a follower has applied the command.
  const restartAll = (): void => {
    for (const { pid } of world.nodes) world.crash(pid);
    for (const { pid } of world.nodes) world.restart(pid);
    world.ticks(200);
  };
  for (const { pid } of world.nodes) older.add(pid);
  restartAll();
  const stopped = world.nodes.filter(({ fatal }) => fatal.length > 0);
  assert.ok(stopped.length >= 2);
  for (const node of stopped) assertStopped(node, 'new chair');
  older.clear();
  restartAll();
  for (const node of world.nodes) assert.deepEqual(ordersOf(node), ['new chair']);
}

/** Gets a command decided without its record, because the dry run first waits for a rollback. */
export function unrecordedCommandWaits(): void {
  const cluster = shopCluster({ paddingBytes: 2 ** 20 });
  const { world, leader, followers, older, send, order, ordersOf } = cluster;
  assert.equal(order('lamp'), 1);
  const [failed, unrecorded] = [send(leader, 'bad'), send(leader, 'new chair')];
  world.settle();
  assert.equal(failed(), `node ${leader.pid} rejects bad`);
  assert.equal(leader.omniPaxos.getDecidedIdx(), leader.omniPaxos.getAcceptedIdx());
  assert.deepEqual([unrecorded(), ordersOf(leader)], [undefined, ['lamp']]);
  world.crash(leader.pid);
  for (const { pid } of followers) older.add(pid);
  assert.equal(order('desk'), 2);
  world.restart(leader.pid);
  world.ticks(100);
  for (const node of world.nodes)
    assert.deepEqual([node.fatal, ordersOf(node)], [[], ['lamp', 'desk']]);
}

export function lostEntriesLeaveNoTrace(): void {
  const { world, leader, followers, send, order, ordersOf } = shopCluster();
  world.isolate(leader.pid);
  const id = leader.oneShot(1, { kind: 'apply', command: '"lamp"' }, 100);
  world.until(() => leader.replies.has(id) && followers.some((node) => node === world.serving()));
  assert.deepEqual(ordersOf(leader), []);
  const next = world.serving()!;
  send(next, 'desk');
  for (const { pid } of followers) world.heal(leader.pid, pid);
  world.ticks(100);
  next.replica.handOver({ to: leader.pid, timeoutMs: 1_000 }, () => undefined);
  world.until(() => world.serving() === leader);
  assert.deepEqual([order('lamp'), order('desk')], [2, `node ${leader.pid} rejects desk`]);
}

export function retriesGetTheRecordedOutcome(): void {
  const { world, leader, followers, older, order, ordersOf } = shopCluster();
  const registration = leader.register(1);
  world.ticks(2);
  const { sessionId } = (leader.replies.get(registration) as { reply: { sessionId: number } })
    .reply;
  const request = (sequence: number, text: string): unknown => {
    const node = world.elect();
    const id = node.request(sessionId, sequence, { kind: 'apply', command: encodeData(text) });
    world.ticks(3);
    return answerOf(node, id);
  };
  older.add(leader.pid);
  const message = request(1, 'new chair');
  assert.equal(message, `node ${leader.pid} is too old`);
  world.crash(leader.pid);
  assert.equal(request(1, 'new chair'), message);
  // The next leader's dry run must know the session, or it would skip these commands.
  assert.deepEqual([request(2, 'lamp'), request(2, 'lamp')], [1, 1]);
  assert.match(String(request(3, 'lamp')), /rejects lamp/);
  assert.equal(order('new chair'), 2);
  for (const node of followers) assert.deepEqual(ordersOf(node), ['lamp', 'new chair']);
}

export function snapshotsKeepFailures(): void {
  // With the checks, a snapshot would wait for the last compared state of the batch.
  const cluster = shopCluster({ snapshotBytes: 1_024, isChecked: false });
  const { world, leader, followers, older, send, ordersOf } = cluster;
  const [restarted, fetching] = followers;
  older.add(leader.pid);
  world.crash(fetching.pid);
  const orders = Array.from({ length: 150 }, (_, i) => (i % 3 === 0 ? `new ${i}` : `old ${i}`));
  // A snapshot falls between the commands of one batch and their record.
  for (const order of orders) send(leader, order);
  world.ticks(50);
  assert.ok(restarted.disk.state().compactedIdx > 0);
  world.crash(restarted.pid);
  world.mend();
  world.ticks(200);
  const expected = orders.filter((order) => order.startsWith('old'));
  for (const node of world.nodes) assert.deepEqual([node.fatal, ordersOf(node)], [[], expected]);
  assert.equal(new Set(world.nodes.map((node) => node.stateMachine.digest())).size, 1);
}

export function upgradeStartsTheRecords(): void {
  const cluster = shopCluster({ oldCommands: ['bad', 'lamp'] });
  const { world, leader, followers, older, order, ordersOf } = cluster;
  assert.equal(order('desk'), 2);
  older.add(leader.pid);
  assert.equal(order('new chair'), `node ${leader.pid} is too old`);
  // The replay reads the records before it has applied the failure that has none.
  world.crash(followers[0].pid);
  world.mend();
  world.ticks(50);
  for (const node of world.nodes)
    assert.deepEqual([node.fatal, ordersOf(node)], [[], ['lamp', 'desk']]);
}

export function largeRollbackIsAnnounced(): void {
  const { world, leader, order } = shopCluster({ paddingBytes: 2 ** 20 });
  const noticeCount = (): number =>
    world.relayed.filter(({ message }) => message.kind === 'busy' && message.forMs > 0).length;
  const before = noticeCount();
  assert.deepEqual([order('lamp'), noticeCount()], [1, before]);
  assert.deepEqual([order('bad'), order('desk')], [`node ${leader.pid} rejects bad`, 2]);
  assert.equal(noticeCount(), before + 2);
}

export function failuresLeaveNoTrace(): void {
  const { leader, older, order } = shopCluster();
  older.add(leader.pid);
  const results = ['lamp', 'desk', 'new chair'].map(order);
  assert.deepEqual(results, [1, 2, `node ${leader.pid} is too old`]);
  older.clear();
  assert.deepEqual(['new chair', 'desk'].map(order), [3, `node ${leader.pid} rejects desk`]);
}

/**
 * A cluster whose rollbacks take 400 ms of virtual time. The checks of a small state restore it too,
 * which would count as rollbacks here.
 */
function slowRollbacks(paddingBytes: number) {
  let onRestore = (): void => undefined;
  const cluster = shopCluster({
    paddingBytes,
    isChecked: paddingBytes > 0,
    onRestore: () => onRestore(),
  });
  assert.equal(cluster.order('first'), 1);
  const rollbacks = { count: 0 };
  onRestore = () => {
    rollbacks.count += 1;
    cluster.world.scheduler.sleep(400);
  };
  const answersTo = (orders: readonly string[]): unknown[] => {
    const answers = orders.map((order) => cluster.send(cluster.leader, order));
    cluster.world.until(() => answers.every((answer) => answer() !== undefined));
    cluster.world.ticks(3);
    return answers.map((answer) => answer());
  };
  return { ...cluster, rollbacks, answersTo };
}

export function earlyRejectionsNeedNoRollback(): void {
  const { rollbacks, answersTo } = slowRollbacks(2 ** 20);
  const orders = Array.from({ length: 50 }, (_, i) => `void ${i}`);
  const expected = orders.map((order) => `${order} is void`);
  assert.deepEqual(answersTo([...orders, 'lamp']), [...expected, 2]);
  assert.equal(rollbacks.count, 1);
}

export function rollbacksStarveNoCommand(paddingBytes = 2 ** 20): void {
  const { world, leader, rollbacks, answersTo, ordersOf } = slowRollbacks(paddingBytes);
  const rounds = Array.from({ length: 30 }, (_, i) => i);
  const answers = answersTo(rounds.flatMap((i) => [`bad ${i}`, `void ${i}`, `good ${i}`]));
  const rejected = (order: string): string => `node ${leader.pid} rejects ${order}`;
  const expected = rounds.flatMap((i) => [
    i < 4 ? rejected(`bad ${i}`) : SHED_MESSAGE,
    `void ${i} is void`,
    i + 2,
  ]);
  assert.deepEqual(answers, expected);
  assert.equal(rollbacks.count, 4);
  const accepted = ['first', ...rounds.map((i) => `good ${i}`)];
  for (const node of world.nodes) assert.deepEqual([node.fatal, ordersOf(node)], [[], accepted]);
  // Once the overload has passed, callers get the machine's own message again.
  world.ticks(300);
  assert.deepEqual(answersTo(['bad a', 'bad b']), [rejected('bad a'), rejected('bad b')]);
}
