/** Three nodes of a user's machine in virtual time, whose code can change at each restart. */

import { KvStateMachine } from '../../../../src/core/store/kv/kv-state-machine.ts';
import { decodeData, encodeData } from '../../../../src/features/machine/state/data-codec.ts';
import { MachineApplication } from '../../../../src/features/machine/state/application/machine-application.ts';
import type { AnyMachine } from '../../../../src/features/machine/state/machine.ts';
import { PROTOCOL_VERSIONS } from '../../../../src/core/store/wire/handshake-codec.ts';
import { Level9Application } from '../state/level-9-application.ts';
import { ReplicaWorld, type ReplicaNode } from '../../../support/replica-world.ts';
import { oneShot, writeOldLog } from '../../../core/node/replica/old-log.ts';

export interface MachineClusterOptions {
  /** The protocol version that the nodes assume of each other. */
  readonly version?: number | undefined;
  /** The commands in a log of feature level 3, from which the cluster starts. */
  readonly oldCommands?: readonly unknown[];
  /** True lets the cluster reach feature level 10. */
  readonly logsEffects?: boolean;
  readonly snapshotBytes?: number | undefined;
}

export function machineCluster(
  machineOf: AnyMachine | ((pid: number) => AnyMachine),
  options: MachineClusterOptions = {},
) {
  const peers = { version: options.version ?? PROTOCOL_VERSIONS.highest };
  const deployed = new Map<number, AnyMachine>();
  const applications = new Map<number, MachineApplication>();
  const { snapshotBytes: bytes } = options;
  const world = new ReplicaWorld(
    3,
    bytes === undefined ? undefined : { pointBytes: bytes, keptBytes: bytes / 4 },
    { versionOf: () => peers.version },
    (pid) => {
      const first = typeof machineOf === 'function' ? machineOf(pid) : machineOf;
      const Application = options.logsEffects ? MachineApplication : Level9Application;
      applications.set(pid, new Application(deployed.get(pid) ?? first));
      return { stateMachine: new KvStateMachine(undefined, applications.get(pid)) };
    },
  );
  if (options.oldCommands !== undefined) {
    const commands = options.oldCommands.map((command) => encodeData(command));
    writeOldLog(
      world,
      commands.map((command, at) => oneShot(at, { kind: 'apply', command })),
    );
    world.mend();
  }
  const leader = world.elect();
  world.ticks(3);
  const send = (node: ReplicaNode, command: unknown): (() => unknown) => {
    const id = node.write({ kind: 'apply', command: encodeData(command) });
    return () => answerOf(node, id);
  };
  const submitAll = (commands: readonly unknown[]): unknown[] => {
    const node = world.elect();
    const answers = commands.map((command) => send(node, command));
    world.until(() => node.fatal.length > 0 || answers.every((answer) => answer() !== undefined));
    world.ticks(2);
    return answers.map((answer) => answer());
  };
  const stateOf = ({ pid }: { readonly pid: number }): object => applications.get(pid)!.current;
  return {
    world,
    leader,
    followers: world.followers(leader) as [ReplicaNode, ReplicaNode],
    peers,
    send,
    submitAll,
    /** Returns the result, or the message of the failure. */
    submit: (command: unknown): unknown => submitAll([command])[0],
    applicationOf: ({ pid }: { readonly pid: number }) => applications.get(pid)!,
    stateOf,
    states: (): object[] => world.nodes.map(stateOf),
    /** The errors with which nodes have stopped. */
    failures: () => world.nodes.flatMap(({ fatal }) => fatal as Error[]),
    /** Stops these nodes together, and starts them with other code. */
    deploy(machine: AnyMachine, pids = [1, 2, 3]): void {
      for (const pid of pids) {
        deployed.set(pid, machine);
        world.crash(pid);
      }
      for (const pid of pids) world.restart(pid);
      world.ticks(200);
    },
  };
}

export function answerOf(node: ReplicaNode, id: number): unknown {
  const body = node.replies.get(id);
  if (body?.kind !== 'executed' || body.reply.kind !== 'executed') return body;
  const { reply } = body.reply;
  if (reply.kind === 'applied') return decodeData(reply.result);
  return 'message' in reply ? reply.message : reply;
}
