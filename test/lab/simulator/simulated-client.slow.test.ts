/**
 * The simulator's clients: which outcomes a caller reports, and whether their connections keep the
 * contract of `client/dispatch/connector.ts`.
 */

import { describe, expect, test } from 'vitest';

import type { CallbackClient } from '../../../src/core/client/callback-client.ts';
import type { NodeConnection } from '../../../src/core/client/index.ts';
import { OmnikvError, UnknownOutcomeError } from '../../../src/core/base/errors.ts';
import { Caller } from '../../../src/lab/simulator/clients/caller.ts';
import { drawClientPlan, type ClientPlan } from '../../../src/lab/simulator/clients/client-plan.ts';
import { INVARIANTS } from '../../../src/lab/simulator/invariants/invariant-violation.ts';
import { Life } from '../../../src/lab/simulator/base/life.ts';
import { Prng } from '../../../src/lab/simulator/base/prng.ts';
import { World } from '../../../src/lab/simulator/world.ts';
import { sweep } from '../../support/sweep.ts';
import { calmPlan, leaderOf } from './calm-cluster.ts';

const INCREMENTS: ClientPlan = {
  weights: { increment: 1 },
  keyCount: 1,
  largeShare: 0,
  largeSizeBytes: 0,
  oneShotShare: 0.5,
  repeatShare: 1,
  thinkUs: 1_000,
  deadlineMs: 1_000,
  callerCount: 1,
  maxSessions: 1,
  closeEveryMs: Infinity,
  isConfined: false,
};

interface Setting {
  readonly breakProbability?: number;
  readonly onTrace?: (line: string) => void;
}

/** Three nodes with a leader, and no clients yet. */
function calmWorld(name: string, { breakProbability = 0, onTrace }: Setting = {}): World {
  const prng = new Prng(name);
  const plan = calmPlan(prng.split('plan'), 3);
  const clients = { ...plan.clients, count: 0, breakProbability };
  const world = new World({ plan: { ...plan, clients }, prng, onTrace, onExit: () => undefined });
  for (const pid of world.pids) world.start(pid);
  expect(world.run(5_000_000, () => leaderOf(world) !== undefined)).toBe(true);
  return world;
}

const runFor = (world: World, ms: number): boolean => world.run(world.queue.nowUs + ms * 1_000);

describe('a caller', () => {
  test('learns the outcome of every write although connections break', () => {
    const world = calmWorld('breaks', { breakProbability: 0.2 });
    world.addClient(1, INCREMENTS).start();
    runFor(world, sweep({ part: 3_000, whole: 5_000 }));
    world.clients.get(1)!.stopNew();
    runFor(world, 2_000);
    expect(world.violation).toBeUndefined();
    const { ok, failed, unknown } = world.history.outcomes();
    expect(ok).toBeGreaterThan(100);
    expect(failed + unknown).toBe(0);
    const sum = world.history.entries().reduce((total, { operation }) => {
      return total + (operation.kind === 'increment' ? operation.by : 0n);
    }, 0n);
    expect(world.node(leaderOf(world)!).stateMachine.store.get('k0')?.value.value).toBe(sum);
  });

  test('resolves an unknown outcome by its request id once a majority is back (K7)', () => {
    const world = calmWorld('repeats');
    world.addClient(1, { ...INCREMENTS, oneShotShare: 1, deadlineMs: 100 }).start();
    runFor(world, 100);
    for (const pid of world.pids) world.stop(pid);
    runFor(world, 50);
    expect(world.history.outcomes().unknown).toBe(1);
    runFor(world, 500);
    for (const pid of world.pids) world.resume(pid);
    runFor(world, sweep({ part: 600, whole: 1_500 }));
    world.clients.get(1)!.stopNew();
    runFor(world, 1_000);
    expect(world.history.outcomes()).toMatchObject({ failed: 0, unknown: 0 });
  });

  /** A caller whose every call ends as `end` says. */
  function callerOf(end: (reject: (error: OmnikvError) => void) => void): World {
    const world = calmWorld('broken client');
    const life = new Life({ queue: world.queue, clockRate: 1, handle: (event) => event() });
    const change: CallbackClient['change'] = (_operation, _options, { reject }) => end(reject);
    const client = { change, execute: change } as unknown as CallbackClient;
    const history = world.history.recorder;
    const prng = new Prng('caller');
    new Caller({ id: 1, handle: () => client, life, prng, plan: INCREMENTS, history }).start();
    return world;
  }

  test('that waits beyond its deadline breaks an invariant', () => {
    const world = callerOf(() => undefined);
    runFor(world, 2_000);
    expect(world.violation?.title).toBe(INVARIANTS[14]);
  });

  test('treats a response of the wrong kind as a bug, even if the outcome is unknown', () => {
    const wrongKind = new OmnikvError('OMNIKV_PROTOCOL', 'no answer to the request');
    for (const error of [wrongKind, new UnknownOutcomeError('?', { cause: wrongKind })]) {
      const world = callerOf((reject) => reject(error));
      expect(() => runFor(world, 100)).toThrow('a increment ended with');
    }
  });

  test('treats any error but UnknownOutcomeError as "nothing was changed"', () => {
    const failing = callerOf((reject) => reject(new OmnikvError('OMNIKV_DISK_FULL', 'full')));
    runFor(failing, 10);
    expect(failing.history.outcomes()).toMatchObject({ ok: 0, unknown: 0 });
    expect(failing.history.outcomes().failed).toBeGreaterThan(1);
  });
});

test('drawn plans reach every operation, every result and every way of sending', () => {
  const operations = new Set<string>();
  const results = new Set<string>();
  const sent = new Set<string>();
  const onTrace = (line: string): void => {
    const [, command] = / c\d+ → n\d+ +#\d+ (\w+)/.exec(line) ?? [];
    if (command !== undefined) sent.add(command);
  };
  const world = calmWorld('plans', { onTrace });
  for (let id = 1; id <= 25; id++) {
    const plan = { ...drawClientPlan(new Prng(id)), thinkUs: 10_000, largeShare: 0 };
    world.addClient(id, plan).start();
  }
  runFor(world, 300);
  for (const { operation, result } of world.history.entries()) {
    operations.add(operation.kind);
    if (result !== undefined) results.add(result.kind);
  }
  expect([...operations].sort()).toEqual(['compareAndSet', 'delete', 'get', 'increment', 'put']);
  // A delete with an idempotency key reads its floor by a scan, because its key may hold a collection.
  expect([...sent].sort()).toEqual(['Get', 'OneShot', 'Register', 'Request', 'scan']);
  const [changed, unchanged] = [
    ['deleted', 'number', 'stored', 'swapped', 'value'],
    ['conditionFailed', 'notANumber'],
  ];
  expect([...results].sort()).toEqual([...changed, ...unchanged].sort());
});

describe('a connection to a node', () => {
  interface Opened {
    readonly world: World;
    readonly connection: NodeConnection;
    readonly told: string[];
    readonly ask: (id: number) => boolean;
  }

  function connect(name: string, setting?: Setting): Opened {
    const world = calmWorld(name, setting);
    const life = new Life({ queue: world.queue, clockRate: 1, handle: (event) => event() });
    const told: string[] = [];
    const connection = world.clientNetwork.connectorFor(1, life)(leaderOf(world)!, {
      opened: ({ leader }) => told.push(`opened, ${leader} leads`),
      replied: ({ id, body }) => told.push(`${id} ${body.kind}`),
      closed: ({ code }) => told.push(code),
      drained: () => told.push('drained'),
    });
    expect(told).toEqual([]);
    const body = { kind: 'get', key: 'k', consistency: 'local' } as const;
    const ask = (id: number): boolean => connection.send({ id, deadlineMs: 500, body });
    return { world, connection, told, ask };
  }

  const withoutDrained = (told: readonly string[]): string[] =>
    told.filter((each) => each !== 'drained');

  test('opens, responds in order, and closes once, after its responses', () => {
    const { world, told, ask } = connect('order');
    const leader = leaderOf(world)!;
    runFor(world, 50);
    for (let id = 1; id <= 20; id++) ask(id);
    const { queue, nodes } = world;
    // The node has answered all requests, and the responses are in flight.
    world.run(queue.nowUs + 50_000, () => told.includes('1 value'));
    world.kill(leader);
    world.run(queue.nowUs + 50_000);
    expect(nodes.get(leader)!.isAlive).toBe(false);
    const answers = withoutDrained(told).slice(1, -1);
    expect(answers).toEqual(answers.map((_, index) => `${index + 1} value`));
    expect(told[0]).toBe(`opened, ${leader} leads`);
    expect(told.at(-1)).toBe('OMNIKV_UNREACHABLE');
  });

  test('signals when it accepts requests again', () => {
    const seen = new Set<boolean>();
    for (let seed = 0; seed < 10; seed++) {
      const { world, told, ask } = connect(`drained ${seed}`);
      runFor(world, 50);
      const isClogged = !ask(1);
      seen.add(isClogged);
      runFor(world, 50);
      expect(told.includes('drained')).toBe(isClogged);
    }
    expect(seen.size).toBe(2);
  });

  test('delivers no callback after it was closed', () => {
    const { world, connection, told, ask } = connect('closed');
    runFor(world, 50);
    ask(1);
    connection.close();
    world.kill(leaderOf(world)!);
    runFor(world, 50);
    expect(told).toHaveLength(1);
  });

  test('that breaks loses what is in flight, and reports that once', () => {
    const { world, told, ask } = connect('broken', { breakProbability: 1 });
    runFor(world, 50);
    for (let id = 1; id <= 3; id++) ask(id);
    runFor(world, 50);
    expect(withoutDrained(told).slice(1)).toEqual(['OMNIKV_UNREACHABLE']);
  });

  test('that is paused connects, and opens when the node resumes (N4)', () => {
    const { world, told } = connect('stopped');
    const leader = leaderOf(world)!;
    world.stop(leader);
    runFor(world, 200);
    expect(told).toEqual([]);
    world.resume(leader);
    runFor(world, 50);
    expect(told).toHaveLength(1);
  });
});
