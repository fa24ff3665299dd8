import type { CommandMachine, Handlers } from '../../logic/machine/command-machine.js';
import type { Machine } from '../../logic/machine/machine.js';
import type {
  CommandNode,
  ReplicatedNode,
  ReplicateOptions,
} from '../../runtime/embedded/replicated-node.js';
import { startNode } from '../../runtime/embedded/start-node.js';
import { openMachineSource } from '../../tools/backup/machine-source.js';
import { writeRegularFile } from '../../tools/files/output.js';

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
export function replicate<State extends object, Command, Result, Saved>(
  machine: Machine<State, Command, Result, Saved>,
  options: ReplicateOptions,
): Promise<ReplicatedNode<State, Command, Result>> {
  return startNode(machine, options, {
    openSource: openMachineSource,
    writeFile: writeRegularFile,
  });
}
