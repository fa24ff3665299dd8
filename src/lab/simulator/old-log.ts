/**
 * Gives the nodes the log of an older release, as if a cluster at a lower feature level had been
 * stopped at any moment. The nodes have accepted and decided different parts of that log, so the
 * entry that raised its level last may be lost. The new leaders must raise the level under the faults.
 */

import { HIGHEST_LEVEL } from '../../core/store/kv/model/format-constants.ts';
import { encodeCommand } from '../../core/store/kv/operations/command-codec.ts';
import type { Command } from '../../core/store/kv/operations/command.ts';
import type { Operation } from '../../core/store/kv/operations/index.ts';
import type { ClusterPlan } from './base/plan.ts';
import type { Prng } from './base/prng.ts';
import { REPLAYING, type Workload } from './base/workload.ts';
import type { World } from './world.ts';

const OLD_BALLOT = { configurationId: 1, n: 1, priority: 0, pid: 1 };
/** Naming a machine in the first entry sets this level. */
const FIRST_MACHINE_LEVEL = 3;
const MAX_WRITE_COUNT = 20;
const EARLY_WRITE_COUNT = 10;
const EARLY_WRITE_GAP_MS = 100;
const NO_SINK = { reply: () => undefined };
const UPGRADE_RETRY_MS = 200;

export interface OldLogOptions {
  readonly cluster: ClusterPlan;
  readonly workload: Workload | undefined;
  readonly prng: Prng;
  readonly safetyMs: number;
}

/** Call this before the first start of a node. */
export function startFromOldLog(world: World, options: OldLogOptions): void {
  const { prng } = options;
  const entries = drawCommands(options).map((command) => encodeCommand(command));
  const lengths = world.pids.map(() => {
    return prng.chance(0.6) ? entries.length : prng.int(1, entries.length);
  });
  const chosenIdx = lengths.toSorted((a, b) => b - a)[world.membership.writeQuorumSize - 1]!;
  world.pids.forEach((pid, at) => {
    const maxIdx = Math.min(lengths[at]!, chosenIdx);
    world.node(pid).prefill([
      { kind: 'setPromise', ballot: OLD_BALLOT },
      { kind: 'setAcceptedRound', ballot: OLD_BALLOT },
      { kind: 'appendOnPrefix', fromIdx: 0, entries: entries.slice(0, lengths[at]) },
      { kind: 'setDecidedIdx', idx: prng.chance(0.5) ? maxIdx : prng.int(0, maxIdx) },
    ]);
  });
  writeAtOnce(world, options);
  finishUpgradeLater(world, options);
}

function drawCommands({ cluster, workload, prng }: OldLogOptions): Command[] {
  const { sessionLimit, oneShotLimit } = cluster;
  const stateMachine = workload?.newStateMachine(REPLAYING);
  const machineName = stateMachine?.machineName;
  const commands: Command[] = [{ kind: 'configure', sessionLimit, oneShotLimit, machineName }];
  const write = (draw: () => Operation): void => {
    for (let count = prng.int(0, MAX_WRITE_COUNT); count > 0; count--) {
      const floorIdx = commands.length;
      const nonce = new TextEncoder().encode(`old ${floorIdx}`.padEnd(16));
      commands.push({ kind: 'oneShot', nonce, floorIdx, operation: draw() });
    }
  };
  write(() => drawWrite(workload, prng));
  const firstLevel = workload ? FIRST_MACHINE_LEVEL : 1;
  const level = prng.int(firstLevel, (stateMachine?.highestLevel ?? HIGHEST_LEVEL) - 1);
  if (level === firstLevel) return commands;
  commands.push({ kind: 'level', level });
  // The later commands of a machine might need records of their outcomes.
  if (workload === undefined) write(() => drawPut(prng, prng.int(1, 2_000)));
  return commands;
}

function drawWrite(workload: Workload | undefined, prng: Prng): Operation {
  return workload ? { kind: 'apply', command: workload.drawCommand(prng) } : drawPut(prng);
}

/** No client uses these keys, so the history of the clients need not explain them. */
function drawPut(prng: Prng, ttlMs?: number): Operation {
  const value = { kind: 'text', value: 'x'.repeat(prng.int(1, 100)) } as const;
  return { kind: 'put', key: `old/${prng.int(1, 3)}`, value, condition: undefined, ttlMs };
}

/** The other clients first register a session, so their writes would seldom race with the rise. */
function writeAtOnce(world: World, { workload, prng }: OldLogOptions): void {
  const write = (id: number): void => {
    const nonce = new TextEncoder().encode(`early ${id}`.padEnd(16));
    const floorIdx = world.invariants.decided.length;
    const operation = drawWrite(workload, prng);
    const command = { kind: 'oneShot', nonce, floorIdx, operation } as const;
    const body = { kind: 'execute', command } as const;
    const request = { id, deadlineMs: 1_000, body, commandBytes: undefined };
    world.invariants.onRequested(command);
    for (const node of world.nodes.values())
      node.handle((replica) => replica.submit(NO_SINK, request));
  };
  for (let id = 1; id <= EARLY_WRITE_COUNT; id++)
    world.queue.after(id * EARLY_WRITE_GAP_MS * 1_000, () => write(id));
}

/** An admin's request may meet no leader, so it goes to all nodes, and is repeated. */
function finishUpgradeLater(world: World, { workload, prng, safetyMs }: OldLogOptions): void {
  const level = workload?.newStateMachine(REPLAYING).highestLevel ?? HIGHEST_LEVEL;
  const body = { kind: 'finishUpgrade', level } as const;
  const request = { id: 0, deadlineMs: 1_000, body, commandBytes: undefined };
  const ask = (): void => {
    for (const node of world.nodes.values())
      node.handle((replica) => replica.submit(NO_SINK, request));
  };
  for (let atMs = prng.fraction() * safetyMs; atMs < safetyMs; atMs += UPGRADE_RETRY_MS)
    world.queue.after(atMs * 1_000, ask);
}
