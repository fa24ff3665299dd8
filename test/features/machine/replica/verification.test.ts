/** A node whose results or states differ from the log's stops, and no other node does (F11). */

import { randomUUID } from 'node:crypto';
import { describe, expect, it } from 'vitest';

import { MAX_COMPARED_STATE_BYTES } from '../../../../src/core/base/limits.ts';
import {
  decodeCommand,
  encodeCommand,
} from '../../../../src/core/store/kv/operations/command-codec.ts';
import { MAX_RECORDED_RESULTS } from '../../../../src/core/store/kv/operations/machine.ts';
import type { AnyMachine } from '../../../../src/features/machine/state/machine.ts';
import { CORRECT_MACHINES } from '../state/machines.ts';
import { machineCluster } from './machine-cluster.ts';
import * as scenarios from './verification-scenarios.ts';

const { assertStopped, balancesIn, bankWith, stoppedByAnotherFee } = scenarios;
const thrice = <Value>(value: Value): Value[] => [value, value, value];

describe('a node with another fee', () => {
  it.each([
    ['stops at the first result of its replay', scenarios.otherResultStopsTheReplay],
    ['stops at a state, if the commands have no result', scenarios.otherStateStopsTheReplay],
    ['stops before it snapshots a large state', scenarios.largeStateIsComparedBeforeItsSnapshot],
    ['takes no snapshot that follows an uncompared command', scenarios.snapshotWaitsForComparison],
  ])('%s', (_, scenario) => scenario());

  it('stops alone and answers nothing, while the others serve', () => {
    const { world, followers, deploy, send, submit, failures } = machineCluster(bankWith(1));
    const [{ pid }] = followers;
    deploy(bankWith(5), [pid]);
    const answer = send(world.node(pid), { amount: 10 });
    expect(submit({ amount: 10 })).toBeTypeOf('number');
    expect(answer()).not.toBeTypeOf('number');
    expect(failures()).toEqual(world.node(pid).fatal);
    expect(failures()).toHaveLength(1);
  });

  it('is noticed only once the upgrade is finished, before which the log has no new format', () => {
    const cluster = machineCluster(bankWith(1), { version: 16 });
    const { world, peers, submit, deploy } = cluster;
    submit({ amount: 10 });
    peers.version = 17;
    deploy(bankWith(5));
    expect(submit({ amount: 10 })).toBe(970);
    const leader = world.elect();
    expect(leader.omniPaxos.readDecided(0).map((entry) => entry[0])).not.toContain(22);
    leader.ask({ kind: 'finishUpgrade', level: 9 });
    world.ticks(5);
    submit({ amount: 10 });
    deploy(bankWith(1));
    assertStopped(cluster, 'majority', 'result');
  });
});

describe('a cluster whose nodes have all stopped keeps its data', () => {
  it.each([false, true])('with the old code (no results: %s)', (isQuiet) => {
    const cluster = stoppedByAnotherFee(isQuiet);
    cluster.deploy(bankWith(1));
    expect([balancesIn(cluster), cluster.submit({ amount: 9 })]).toEqual([thrice(890), 880]);
  });

  it('with a raised revision', () => scenarios.raisedRevisionGoesOn());

  it('with the checks off', () => {
    const cluster = stoppedByAnotherFee(true);
    cluster.deploy({ ...bankWith(5), isChecked: false });
    expect([balancesIn(cluster), cluster.submit({ amount: 5 })]).toEqual([thrice(850), 840]);
  });

  it('with corrected code, after a random value has escaped into a large state', () => {
    const tagging = (tagOf: (index: number) => unknown): AnyMachine => ({
      name: 'tags/1',
      initial: () => ['x'.repeat(MAX_COMPARED_STATE_BYTES)],
      apply: (tags: unknown[], _, { index }) => tags.push(tagOf(index)) - 1,
    });
    const cluster = machineCluster(
      tagging(() => randomUUID()),
      { snapshotBytes: 2_048 },
    );
    let acknowledged = 0;
    while (cluster.failures().length === 0) if (cluster.submit(0) !== undefined) acknowledged += 1;
    cluster.world.ticks(200);
    assertStopped(cluster, 'majority', 'state');
    cluster.deploy({ ...tagging((index) => index), revision: 1 });
    expect(cluster.submit(0)).toBeGreaterThan(acknowledged);
    expect(cluster.failures()).toEqual([]);
    expect(cluster.states()).toEqual(thrice(cluster.states()[0]));
  });
});

describe('in a rolling deployment, no node stops', () => {
  /** Each node leads once with the new code, and snapshots fall between the restarts. */
  function roll(from: AnyMachine, to: AnyMachine, command: unknown, snapshotBytes?: number) {
    const cluster = machineCluster(from, { snapshotBytes });
    const { world, submit, deploy } = cluster;
    const work = (): unknown[] => Array.from({ length: 30 }, () => submit(command));
    const answers = work();
    for (const pid of [1, 2, 3]) {
      deploy(to, [pid]);
      answers.push(...work());
      world.elect().replica.handOver({ to: pid, timeoutMs: 1_000 }, () => undefined);
      world.until(() => world.serving() === world.node(pid));
      answers.push(...work());
    }
    expect(answers.filter((answer) => typeof answer === 'string')).toEqual([]);
    expect(cluster.failures()).toEqual([]);
    return cluster;
  }

  it.each(Object.entries(CORRECT_MACHINES))('if a machine %s', (_, machine) => {
    roll(machine, machine, 3, 2_048);
  });

  it.each([2_048, 8_192, undefined])('if initial() adds a field (snapshots: %s)', (bytes) => {
    const old = bankWith(1);
    const next: AnyMachine = {
      ...old,
      initial: () => ({ ...old.initial(), refunds: 0 }),
      apply: (state: { refunds: number }, command, context) =>
        command === 'refund' ? ++state.refunds : old.apply(state, command, context),
    };
    const { submit, states, failures } = roll(old, next, { amount: 1 }, bytes);
    expect([submit('refund'), failures()]).toEqual([1, []]);
    expect(states()).toMatchObject(thrice({ refunds: 1 }));
  });

  it('if initial() drops a field', () => scenarios.droppedFieldStopsNoNode());

  it('if a raised revision returns more', () => {
    const old = bankWith(1);
    const apply: AnyMachine['apply'] = (...given) => ({ balance: old.apply(...given) });
    roll(old, { ...old, apply, revision: 1 }, { amount: 1 }, 2_048);
  });
});

describe('a machine whose save writes the time', () => {
  it('still has its results compared', () => {
    const stamped = (fee: number): AnyMachine => ({
      ...bankWith(fee),
      save: (state) => ({ state, at: new Date() }),
      restore: ({ state }: { state: object }) => state,
    });
    const cluster = machineCluster(stamped(1));
    const { submit, deploy } = cluster;
    submit({ amount: 10 });
    deploy(stamped(5));
    assertStopped(cluster, 'majority', 'result');
  });
});

describe('a snapshot', () => {
  it('does not wait for ever if all later commands fail', () => {
    const bank = bankWith(1, MAX_COMPARED_STATE_BYTES);
    const { world, submit, submitAll } = machineCluster(bank, { snapshotBytes: 2_048 });
    submit({ amount: 1 });
    submitAll(new Array(10).fill({ amount: -1, padding: 'x'.repeat(500) }));
    world.until(() => world.nodes.every(({ disk }) => disk.state().snapshotIdx > 0));
  });

  it.each([{ isChecked: false }, { revision: 1 }])(
    'does not wait for a leader with %o',
    (other) => {
      const bank = bankWith(1, MAX_COMPARED_STATE_BYTES);
      const { world, leader, followers, submit, deploy } = machineCluster(
        { ...bank, ...other },
        { snapshotBytes: 2_048 },
      );
      const [{ pid }] = followers;
      deploy(bank, [pid]);
      submit({ amount: 1, padding: 'x'.repeat(2_048) });
      expect(world.serving()).toBe(leader);
      world.until(() => world.node(pid).disk.state().snapshotIdx > 0);
    },
  );

  it('can be fetched although the peers have written different bytes', () => {
    const bank = bankWith(1, 600_000);
    const cluster = machineCluster(bank, { snapshotBytes: 2_048 });
    const { world, leader, followers, submit, deploy } = cluster;
    const [other, late] = followers;
    deploy({ ...bank, initial: () => ({ ...bank.initial(), refunds: 0 }) }, [other.pid]);
    world.crash(late.pid);
    let count = 0;
    for (; leader.disk.state().compactedIdx <= late.disk.state().acceptedIdx; count++)
      submit({ amount: 1, padding: 'x'.repeat(1_024) });
    world.mend();
    world.ticks(300);
    expect([balancesIn(cluster), cluster.failures()]).toEqual([thrice(1_000 - 2 * count), []]);
  });

  it('of a large state is compared under a busy notice (G27)', () => {
    const bank = bankWith(1, MAX_COMPARED_STATE_BYTES);
    const { world, submit } = machineCluster(bank, { snapshotBytes: 2_048 });
    const announces = (padding: string): boolean => {
      world.relayed.length = 0;
      submit({ amount: 1, padding });
      return world.relayed.some(({ message }) => message.kind === 'busy');
    };
    expect([announces(''), announces('x'.repeat(2_048))]).toEqual([false, true]);
  });
});

describe('a record with checksums', () => {
  it('has the bytes that the formats page gives', () => {
    const state = { index: 8, origin: 4, checksum: 5 };
    const checks = { revision: 3, fromIdx: 6, results: [1, 0, 2], state };
    const record = { kind: 'outcomes', untilIdx: 9, failures: [], checks } as const;
    const bytes = Uint8Array.of(22, 9, 0, 3, 6, 3, 1, 0, 2, 1, 8, 4, 5);
    expect(encodeCommand(record)).toEqual(bytes);
    expect(decodeCommand(bytes)).toEqual({ ok: true, value: record });
    for (let length = 0; length < bytes.length; length++)
      expect(decodeCommand(bytes.subarray(0, length)).ok).toBe(false);
  });

  it('is split if a batch has too many results', () => {
    const { submitAll, failures } = machineCluster(bankWith(0));
    const answers = submitAll(new Array(MAX_RECORDED_RESULTS + 10).fill({ amount: 1 }));
    expect([answers.at(-1), failures()]).toEqual([990 - MAX_RECORDED_RESULTS, []]);
  });
});
