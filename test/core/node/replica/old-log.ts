/** Clusters with the log of an earlier release. The tests and the mutants share them. */

import assert from 'node:assert/strict';

import { LOWEST_SERVED_LEVEL } from '../../../../src/core/store/kv/model/format-constants.ts';
import type { Command } from '../../../../src/core/store/kv/operations/command.ts';
import {
  decodeCommand,
  encodeCommand,
} from '../../../../src/core/store/kv/operations/command-codec.ts';
import type { Operation } from '../../../../src/core/store/kv/operations/index.ts';
import { put, ReplicaWorld, type ReplicaNode } from '../../../support/replica-world.ts';

/**
 * Gives a new world the log of an earlier release: the first entry, and then `commands` in place of
 * the current feature level. All nodes are down afterwards.
 */
export function writeOldLog(world: ReplicaWorld, commands: readonly Command[]): void {
  for (const { omniPaxos } of world.nodes) {
    const appendAll = omniPaxos.appendAll.bind(omniPaxos);
    omniPaxos.appendAll = ([first]) => appendAll([first!, ...commands.map(encodeCommand)]);
    omniPaxos.appendNow = () => false;
  }
  world.until(() => world.nodes.every((node) => node.stateMachine.appliedIdx > commands.length));
  for (const { pid } of world.nodes) world.crash(pid);
}

export function oneShot(seed: number, operation: Operation): Command {
  return { kind: 'oneShot', nonce: new Uint8Array(16).fill(seed), floorIdx: 0, operation };
}

/** A stopped cluster whose key `n` holds 5. */
export function oldCluster(level: number): ReplicaWorld {
  const world = new ReplicaWorld(3);
  const raise = level > 1 ? [{ kind: 'level', level } as const] : [];
  writeOldLog(world, [...raise, oneShot(1, put('n', 5n))]);
  for (const node of world.nodes) assert.equal(node.stateMachine.level, level);
  return world;
}

/** The level entries and the writes in a node's log. */
export function entriesOf({ omniPaxos }: ReplicaNode): (number | 'write')[] {
  return omniPaxos.readDecidedSuffix(0)!.flatMap((read): (number | 'write')[] => {
    if (read.kind !== 'decided') return [];
    const command = decodeCommand(read.entry);
    if (!command.ok) throw new Error(command.error.reason);
    if (command.value.kind === 'level') return [command.value.level];
    return command.value.kind === 'oneShot' ? ['write'] : [];
  });
}

export function writeWaitsForTheLevel(): void {
  const world = oldCluster(4);
  for (const { pid } of world.nodes) world.restart(pid);
  for (const node of world.nodes) node.write(put('n', 6n));
  const leader = world.elect();
  world.ticks(5);
  assert.deepEqual(entriesOf(leader), [4, 'write', LOWEST_SERVED_LEVEL, 'write']);
}
