/** The invariants of membership changes (17 to 20). Each must fire on a hand-made violation. */

import { describe, expect, it } from 'vitest';

import type { Command } from '../../../src/core/store/kv/index.ts';
import { membershipOf, type Configuration } from '../../../src/core/base/membership.ts';
import type { Ballot } from '../../../src/core/log/omnipaxos/model/ballot.ts';
import { INVARIANTS } from '../../../src/lab/simulator/invariants/invariant-violation.ts';
import {
  checkFetches,
  MAX_FETCHES,
  requireNewMember,
} from '../../../src/lab/simulator/liveness.ts';
import { Prng } from '../../../src/lab/simulator/base/prng.ts';
import { World } from '../../../src/lab/simulator/world.ts';
import { calmPlan } from './calm-cluster.ts';
import { ballot, brokenBy, CONFIGURE, HandCluster, increment, send } from './hand-node.ts';

const N1 = ballot(1, 1);
const N2: Ballot = { ...ballot(2, 2), configurationId: 2 };
/** Node 1 is removed by entry 1. */
const NEXT: Configuration = {
  ...membershipOf({ configurationId: 2, pid: 2, peers: [3] }),
  ...{ sinceIdx: 2, lastPid: 3 },
};
const STOP: Command = { kind: 'stopSign', ends: 1, next: NEXT };

/** The stop sign is decided, and every node knows it. */
function stopped(): HandCluster {
  return new HandCluster().agree(N1, [CONFIGURE, STOP]).look();
}

function enter(cluster: HandCluster, pid: number, configuration = NEXT): void {
  const { sinceIdx: idx } = NEXT;
  cluster
    .node(pid)
    .write({ kind: 'setDecidedIdx', idx }, { kind: 'setConfiguration', configuration });
}

describe(`17: ${INVARIANTS[17]}`, () => {
  it('fires on a promise before the stop sign is durably decided', () => {
    const cluster = stopped();
    cluster.node(2).promise(N2).flush();
    const promise = {
      kind: 'promise',
      ...{ ballot: N2, acceptedRound: N1, acceptedIdx: 2, decidedIdx: 2 },
      suffix: { firstIdx: 2, entries: [] },
    } as const;
    expect(send(cluster, 2, promise)).toBe(17);
    const next = stopped();
    enter(next, 2);
    next.node(2).promise(N2).flush();
    expect(send(next, 2, promise)).toBeUndefined();
  });

  it('fires on a leader that accepts its own entries in the new configuration too early', () => {
    const cluster = stopped();
    cluster
      .node(2)
      .accept(N2, [increment(1)])
      .flush();
    expect(brokenBy(() => cluster.look())).toBe(17);
  });

  it('fires on a configuration that begins beyond the decided log, or before the current one', () => {
    const cluster = new HandCluster().agree(N1, [CONFIGURE, STOP]);
    const write = { kind: 'setConfiguration', configuration: NEXT } as const;
    expect(brokenBy(() => cluster.node(1).write(write))).toBe(17);
    enter(cluster, 2);
    expect(brokenBy(() => cluster.node(2).write(write))).toBe(17);
  });
});

describe(`18: ${INVARIANTS[18]}`, () => {
  it('fires on a node that enters a configuration other than the decided one', () => {
    const cluster = stopped();
    enter(cluster, 2);
    expect(brokenBy(() => cluster.look())).toBeUndefined();
    enter(cluster, 3, { ...NEXT, members: [1, 2, 3] });
    expect(brokenBy(() => cluster.look())).toBe(18);
  });

  it('counts the first of two stop signs that end the same configuration', () => {
    const other = { ...NEXT, members: [1], sinceIdx: 3 };
    const cluster = new HandCluster().agree(N1, [CONFIGURE, STOP]).look();
    for (const pid of [2, 3]) enter(cluster, pid);
    const late: Command = { kind: 'stopSign', ends: 1, next: other };
    for (const pid of [2, 3]) cluster.node(pid).accept(N2, [late]).flush().decide(3);
    cluster.look();
    expect(cluster.invariants.configurations.inForce).toEqual(NEXT);
  });
});

describe(`19: ${INVARIANTS[19]}`, () => {
  it('fires if a removed node leaves while only one of two members has its log', () => {
    const cluster = new HandCluster();
    for (const pid of [1, 2]) cluster.node(pid).accept(N1, [CONFIGURE, STOP]).flush();
    cluster.node(1).decide(2);
    cluster.look();
    expect(brokenBy(() => cluster.invariants.onReleased(1))).toBe(19);
    const whole = stopped();
    expect(brokenBy(() => whole.invariants.onReleased(1))).toBeUndefined();
    expect(brokenBy(() => whole.invariants.onReleased(2))).toBe(19);
  });
});

describe(`20: ${INVARIANTS[20]}`, () => {
  function calmWorld(): World {
    const prng = new Prng('a new member');
    const world = new World({ plan: calmPlan(prng, 3), prng, onExit: () => undefined });
    for (const pid of world.pids) world.start(pid);
    world.run(1_000_000);
    return world;
  }

  it('holds when a new node replaces one that is permanently lost', () => {
    const world = calmWorld();
    for (const client of world.clients.values()) client.start();
    world.lose(2);
    requireNewMember(world);
    expect(world.violation).toBeUndefined();
    expect(world.inForce.members).toEqual([1, 3, 4]);
    checkFetches(world);
    expect(world.violation).toBeUndefined();
  });

  it('fires if no leader can admit the new node, or if a node keeps restarting its fetch', () => {
    const world = calmWorld();
    for (const pid of [1, 2]) world.lose(pid);
    requireNewMember(world);
    expect(world.violation?.title).toBe(INVARIANTS[20]);
    const other = calmWorld();
    other.fetchCounts.set(1, MAX_FETCHES + 1);
    checkFetches(other);
    expect(other.violation?.title).toBe(INVARIANTS[20]);
  });
});
