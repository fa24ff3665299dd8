/** A rolling upgrade never writes what an older member cannot read. */

import { describe, expect, it } from 'vitest';

import { HIGHEST_LEVEL } from '../../../src/core/logic/kv/model/format-constants.js';
import type { Operation } from '../../../src/core/logic/kv/operations/index.js';
import {
  PROTOCOL_VERSIONS,
  RECOVERY_VERSION,
} from '../../../src/core/logic/wire/handshake-codec.js';
import { put, ReplicaWorld } from '../../support/replica-world.js';

const NEW_OPERATION: Operation = { kind: 'decrement', key: 'n', by: 1n };

/** A cluster with data whose peers all report `versions.all`. */
function olderCluster() {
  const versions: { all: number | undefined } = { all: 7 };
  const world = new ReplicaWorld(3, undefined, { versionOf: () => versions.all });
  const write = (operation: Operation) => {
    const leader = world.elect();
    const id = leader.write(operation);
    world.until(() => leader.replies.has(id));
    return leader.replies.get(id);
  };
  write(put('n', 5n));
  const levels = () => world.nodes.map(({ stateMachine }) => stateMachine.level);
  const restart = (pid: number) => {
    world.crash(pid);
    world.restart(pid);
  };
  return { world, versions, write, levels, restart };
}

describe('the feature level', () => {
  it('is raised at once in a new cluster, which can then use it with a node down', () => {
    const world = new ReplicaWorld(3, undefined, { versionOf: () => PROTOCOL_VERSIONS.highest });
    world.crash(3);
    const leader = world.elect();
    world.settle();
    expect(leader.stateMachine.level).toBe(HIGHEST_LEVEL);
  });

  it('is the highest in a new cluster whose first write arrives before its first entry is decided', () => {
    const world = new ReplicaWorld(3, undefined, { versionOf: () => PROTOCOL_VERSIONS.highest });
    for (const node of world.nodes) node.write(put('n', 1n));
    world.elect().write(put('n', 2n));
    world.ticks(20);
    expect(world.nodes.map(({ stateMachine }) => stateMachine.level)).toEqual([8, 8, 8]);
  });

  it('is 7 in a new cluster with a member of 0.7.0, and stays there after its upgrade', () => {
    const versions = { all: 14 };
    const world = new ReplicaWorld(3, undefined, { versionOf: () => versions.all });
    world.elect();
    world.ticks(20);
    versions.all = PROTOCOL_VERSIONS.highest;
    for (const pid of [1, 2, 3]) {
      world.crash(pid);
      world.restart(pid);
      world.elect();
      world.ticks(20);
    }
    expect(world.nodes.map(({ stateMachine }) => stateMachine.level)).toEqual([7, 7, 7]);
  });

  it('stops at 6 in an empty cluster that an older member has run in', () => {
    const versions = { all: RECOVERY_VERSION };
    const world = new ReplicaWorld(3, undefined, { versionOf: () => versions.all });
    world.elect();
    world.ticks(20);
    versions.all = PROTOCOL_VERSIONS.highest;
    for (const pid of [1, 2, 3]) {
      world.crash(pid);
      world.restart(pid);
      world.elect();
      world.ticks(20);
    }
    expect(world.nodes.map(({ stateMachine }) => stateMachine.level)).toEqual([6, 6, 6]);
  });

  it('reaches 8 when an admin finishes the upgrade, unless a member is older', () => {
    const { world, versions, levels, restart } = olderCluster();
    const finish = (level = HIGHEST_LEVEL) => {
      const leader = world.elect();
      const id = leader.ask({ kind: 'finishUpgrade', level });
      world.until(() => leader.replies.has(id));
      world.ticks(5);
      return leader.replies.get(id);
    };
    const [upgraded, older] = world.followers(world.elect());
    versions.all = PROTOCOL_VERSIONS.highest;
    restart(upgraded!.pid);
    expect(finish()).toMatchObject({
      message: expect.stringContaining(`node ${older!.pid} runs an older omnikv`) as string,
    });
    restart(older!.pid);
    expect(finish(HIGHEST_LEVEL + 1)).toMatchObject({ code: 'OMNIKV_UPGRADE_PENDING' });
    expect(levels()).toEqual([1, 1, 1]);
    expect(finish()).toMatchObject({ code: 'OMNIKV_OVERLOADED' });
    expect(finish()).toEqual({ kind: 'pong' });
    expect(levels()).toEqual([8, 8, 8]);
  });

  it('is not raised if the link to an older member has closed again when it is reported', () => {
    const { world, versions, write, levels, restart } = olderCluster();
    const [upgraded, older] = world.followers(world.elect());
    versions.all = PROTOCOL_VERSIONS.highest;
    restart(upgraded!.pid);
    versions.all = undefined;
    restart(older!.pid);
    expect(write(NEW_OPERATION)).toMatchObject({ code: 'OMNIKV_UPGRADE_PENDING' });
    expect(levels()).toEqual([1, 1, 1]);
  });

  it('is not raised while a member is older, and the error names that member', () => {
    const { world, versions, write, levels, restart } = olderCluster();
    const [upgraded, older] = world.followers(world.elect());
    versions.all = 8;
    restart(upgraded!.pid);
    expect(write(NEW_OPERATION)).toMatchObject({
      code: 'OMNIKV_UPGRADE_PENDING',
      message: expect.stringContaining(`node ${older!.pid} runs an older omnikv`) as string,
    });
    expect(write(put('n', 6n))?.kind).toBe('executed');
    expect(levels()).toEqual([1, 1, 1]);
  });

  it('stays after an upgrade until the first request needs more', () => {
    const { world, versions, write, levels, restart } = olderCluster();
    versions.all = 8;
    for (const { pid } of world.followers(world.elect())) restart(pid);
    world.ticks(100);
    expect(levels()).toEqual([1, 1, 1]);
    expect(write(NEW_OPERATION)).toMatchObject({ reply: { reply: { value: 4n } } });
    world.ticks(5);
    expect(levels()).toEqual([2, 2, 2]);
  });

  it('rises only as far as the request needs, so the previous release can still read the log', () => {
    const { world, versions, write, levels, restart } = olderCluster();
    versions.all = 9;
    for (const { pid } of world.followers(world.elect())) restart(pid);
    expect(write(NEW_OPERATION)?.kind).toBe('executed');
    world.ticks(100);
    expect(levels()).toEqual([2, 2, 2]);
  });

  it('is not raised for a member whose version is unknown, and the error names the remedy', () => {
    const { world, versions, write, restart } = olderCluster();
    versions.all = 8;
    world.crash(3);
    restart(1);
    restart(2);
    expect(write(NEW_OPERATION)).toMatchObject({
      code: 'OMNIKV_UPGRADE_PENDING',
      message: expect.stringContaining('omnikv member remove 3') as string,
    });
  });

  it('is decided before the operation that needs it is proposed', () => {
    const world = new ReplicaWorld(3);
    const leader = world.elect();
    world.settle();
    for (const { pid } of world.followers(leader)) world.silence(leader.pid, pid);
    const before = leader.omniPaxos.getAcceptedIdx();
    leader.write(NEW_OPERATION);
    world.ticks(3);
    expect(leader.omniPaxos.getAcceptedIdx()).toBe(before + 1);
    expect(leader.replica.pendingCount).toBe(0);
  });
});
