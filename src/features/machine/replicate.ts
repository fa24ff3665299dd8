import type { CommandMachine, Handlers } from './state/command-machine.ts';
import { defineMachine, type Machine } from './state/machine.ts';
import type {
  ClusterStatus,
  CommandNode,
  ReplicatedNode,
  ReplicateOptions,
  StatusOptions,
} from './embedded/replicated-node.ts';
import { settingsOf } from './embedded/settings.ts';

/**
 * Runs one node of a machine from `defineCommandMachine`, whose commands have their own result types.
 *
 * @typeParam Commands - The function that applies each type of command.
 */
export function replicate<State extends object, Commands extends Handlers<State>, Saved>(
  machine: CommandMachine<State, Commands, Saved>,
  options: ReplicateOptions,
): Promise<CommandNode<State, Commands>>;
/**
 * Runs one node of a replicated state machine in this process. Resolves when the node has caught up
 * with a leader, so start the nodes of a cluster concurrently.
 *
 * A new cluster needs all the nodes in `peers` once, and afterwards a majority. A new id in a
 * running cluster follows the log without voting until `reconfigure` makes it a member.
 */
export function replicate<State extends object, Command, Result, Saved>(
  machine: Machine<State, Command, Result, Saved>,
  options: ReplicateOptions,
): Promise<ReplicatedNode<State, Command, Result>>;
export async function replicate<State extends object, Command, Result, Saved>(
  machine: Machine<State, Command, Result, Saved>,
  options: ReplicateOptions,
): Promise<ReplicatedNode<State, Command, Result>> {
  // The caller may change its options once this call has returned.
  const settings = settingsOf(defineMachine(machine).name, options);
  const { signal } = options;
  // A program that uses only the log never loads the node.
  const { startNode, openMachineSource, writeRegularFile } = await import('./node.ts');
  return await startNode(machine, settings, signal, {
    openSource: openMachineSource,
    writeFile: writeRegularFile,
  });
}

/**
 * Asks the nodes in `peers` for their progress, without starting a node. It needs no quorum, and a node
 * whose `replicate` still waits for one answers too.
 */
export async function statusOf(
  machine: { readonly name: string },
  options: StatusOptions,
): Promise<ClusterStatus> {
  const { askCluster } = await import('./node.ts');
  return await askCluster(machine, options);
}
