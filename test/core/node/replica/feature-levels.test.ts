/** Old feature levels are replayed, but never served (O8). */

import { describe, expect, it } from 'vitest';

import {
  HIGHEST_LEVEL,
  LOWEST_SERVED_LEVEL,
} from '../../../../src/core/store/kv/model/format-constants.ts';
import {
  PROTOCOL_VERSIONS,
  versionOfLevel,
} from '../../../../src/core/store/wire/handshake-codec.ts';
import { put, ReplicaWorld } from '../../../support/replica-world.ts';
import { entriesOf, oldCluster, writeWaitsForTheLevel } from './old-log.ts';

const levelsOf = (world: ReplicaWorld) => world.nodes.map(({ stateMachine }) => stateMachine.level);

describe('a new cluster', () => {
  it('starts at the highest level, also with a node down', () => {
    const world = new ReplicaWorld(3);
    world.crash(3);
    const leader = world.elect();
    world.settle();
    expect(leader.stateMachine.level).toBe(HIGHEST_LEVEL);
  });

  it('has the highest level if its first write arrives before its first entry is decided', () => {
    const world = new ReplicaWorld(3);
    for (const node of world.nodes) node.write(put('n', 1n));
    world.elect().write(put('n', 2n));
    world.ticks(20);
    expect(levelsOf(world)).toEqual([HIGHEST_LEVEL, HIGHEST_LEVEL, HIGHEST_LEVEL]);
  });
});

describe('the leader of an old log', () => {
  it.each([1, 2, 3, 4, 5, 6, 7])('raises level %i without a request', (level) => {
    const world = oldCluster(level);
    world.mend();
    world.elect();
    world.ticks(5);
    expect(new Set(levelsOf(world))).toEqual(new Set([LOWEST_SERVED_LEVEL]));
  });

  it('proposes no write before the level, although the write arrived first', writeWaitsForTheLevel);

  it('does not wait for a member that is down, which follows later', () => {
    const world = oldCluster(1);
    for (const pid of [1, 2]) world.restart(pid);
    const leader = world.elect();
    const id = leader.write(put('n', 6n));
    world.until(() => leader.replies.has(id));
    expect(leader.replies.get(id)?.kind).toBe('executed');
    world.mend();
    world.ticks(20);
    expect(world.node(3).stateMachine.level).toBe(LOWEST_SERVED_LEVEL);
    expect(world.node(3).stateMachine.digest()).toBe(leader.stateMachine.digest());
  });

  it('raises it only once, although all nodes restart and replay the old entries', () => {
    const world = oldCluster(4);
    for (let start = 0; start < 3; start++) {
      world.mend();
      world.elect();
      world.ticks(5);
      for (const { pid } of world.nodes) world.crash(pid);
    }
    expect(entriesOf(world.node(1))).toEqual([4, 'write', LOWEST_SERVED_LEVEL]);
  });

  it('raises it on nearly full disks, so that a delete can free space', () => {
    const world = oldCluster(1);
    for (const { pid } of world.nodes) world.restart(pid);
    for (const node of world.nodes) node.diskRoom = 'forDeletes';
    const leader = world.elect();
    const id = leader.write({ kind: 'delete', keys: ['n'] });
    world.until(() => leader.replies.has(id));
    expect(leader.replies.get(id)).toMatchObject({ reply: { reply: { count: 1 } } });
  });

  it('is followed by one that raises the level, if its own entry was lost', () => {
    const world = oldCluster(4);
    const crashed: number[] = [];
    world.onPosted = ({ from, body }) => {
      if (body.kind !== 'acceptDecide' || crashed.length > 0) return;
      crashed.push(from);
      for (const to of [1, 2, 3]) world.silence(from, to);
    };
    for (const pid of [1, 2, 3]) world.restart(pid);
    world.until(() => crashed.length > 0);
    world.crash(crashed[0]!);
    const leader = world.elect();
    world.ticks(5);
    expect(entriesOf(leader)).toEqual([4, 'write', LOWEST_SERVED_LEVEL]);
  });
});

it('a cluster beside a node that lacks the highest level stays below it, until an admin finishes the upgrade', () => {
  const versions = new Map([[3, versionOfLevel(HIGHEST_LEVEL) - 1]]);
  const versionOf = (pid: number): number => versions.get(pid) ?? PROTOCOL_VERSIONS.highest;
  const world = new ReplicaWorld(3, undefined, { versionOf }, undefined, [2, 1, 0]);
  const finish = () => {
    const leader = world.elect();
    world.ticks(5);
    const id = leader.ask({ kind: 'finishUpgrade', level: HIGHEST_LEVEL });
    world.ticks(5);
    return leader.replies.get(id);
  };
  expect(finish()).toMatchObject({ message: expect.stringContaining('node 3 runs an older') });
  versions.clear();
  world.crash(3);
  world.mend();
  world.elect().write(put('n', 1n));
  world.ticks(50);
  expect(new Set(levelsOf(world))).toEqual(new Set([LOWEST_SERVED_LEVEL]));
  finish();
  expect(new Set(levelsOf(world))).toEqual(new Set([HIGHEST_LEVEL]));
});

it('finishing an upgrade succeeds for a level that was reached, and fails for an unknown one', () => {
  const world = new ReplicaWorld(3);
  const finish = (level: number) => {
    const leader = world.elect();
    world.settle();
    const id = leader.ask({ kind: 'finishUpgrade', level });
    world.until(() => leader.replies.has(id));
    return leader.replies.get(id);
  };
  expect(finish(LOWEST_SERVED_LEVEL)).toEqual({ kind: 'pong' });
  expect(finish(HIGHEST_LEVEL + 1)).toMatchObject({ code: 'OMNIKV_UPGRADE_PENDING' });
});
