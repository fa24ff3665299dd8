/**
 * An idle node sleeps through the ticks in which it has nothing to do. Every test on a
 * `ReplicaWorld` checks that those ticks have no effect.
 */

import { describe, expect, it } from 'vitest';
import { IDLE_AFTER_TICKS } from '../../../../src/core/base/limits.ts';
import { increment, ReplicaWorld } from '../../../support/replica-world.ts';

function quietShare(world: ReplicaWorld): number {
  const ticks = 300;
  let quiet = 0;
  for (let i = 0; i < ticks; i++) {
    world.tick();
    quiet += world.nodes.filter(({ isDown, replica }) => !isDown && replica.quietTicks > 0).length;
  }
  return quiet / ticks / world.nodes.filter(({ isDown }) => !isDown).length;
}

describe('a replica', () => {
  it('has nothing to do in nearly every tick while there are no requests', () => {
    const world = new ReplicaWorld(3);
    world.elect().oneShot(1, increment('n'));
    world.ticks(100);
    expect(quietShare(world)).toBeGreaterThan(0.9);
  });

  it('has nothing to do in nearly every tick while a node is down', () => {
    const world = new ReplicaWorld(3);
    world.elect();
    world.crash(2);
    world.until(() => world.serving() !== undefined);
    world.ticks(100);
    expect(quietShare(world)).toBeGreaterThan(0.9);
  });

  it('counts as idle only some time after the last write (R8)', () => {
    const world = new ReplicaWorld(3);
    const leader = world.elect();
    for (let nonce = 1; nonce < 30; nonce++) {
      leader.oneShot(nonce, increment('n'));
      world.ticks(3);
      for (const { replica } of world.nodes) expect(replica.isAtRest).toBe(false);
    }
    world.ticks(2 * IDLE_AFTER_TICKS);
    for (const { replica } of world.nodes) expect(replica.isAtRest).toBe(true);
  });

  it('needs the next tick while a request waits', () => {
    const world = new ReplicaWorld(3);
    const leader = world.elect();
    world.ticks(100);
    for (const node of world.nodes) node.disk.isFast = false;
    leader.oneShot(1, increment('n'));
    world.settle();
    expect(leader.replica.quietTicks).toBe(0);
  });

  it('needs the next tick while a read is unconfirmed, so that the read ends at its deadline', () => {
    const world = new ReplicaWorld(3);
    const leader = world.elect();
    world.ticks(100);
    for (const { pid } of world.followers(leader)) world.silence(leader.pid, pid);
    leader.get('n');
    world.settle();
    expect(leader.replica.quietTicks).toBe(0);
  });
});
