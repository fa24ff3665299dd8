import { MachineApplication } from '../../logic/machine/machine-application.js';
import { defineMachine, type Machine } from '../../logic/machine/machine.js';
import { admit } from './admission.js';
import { EmbeddedNode } from './embedded-node.js';
import { openNodeDirectory } from './node-directory.js';
import type { ReplicatedNode, ReplicateOptions } from './replicated-node.js';
import { settingsOf } from './settings.js';
import { Startup } from './startup.js';

/**
 * Runs one node of a replicated state machine in this process. Resolves when the node has caught up
 * with a leader, so start the nodes of a cluster concurrently.
 *
 * A new cluster needs all the nodes in `peers` once, and afterwards a majority. A new id in a
 * running cluster follows the log without voting until `reconfigure` makes it a member.
 */
export async function replicate<State extends object, Command, Result, Saved>(
  machine: Machine<State, Command, Result, Saved>,
  options: ReplicateOptions,
): Promise<ReplicatedNode<State, Command, Result>> {
  const settings = settingsOf(defineMachine(machine).name, options);
  const application = new MachineApplication(machine);
  const startup = new Startup(settings, options.signal);
  const { storage, admission: known } = await openNodeDirectory(settings);
  let node: EmbeddedNode<State, Command, Result>;
  try {
    const admission = known ?? (await admit(settings, storage.identity.dirId, startup));
    node = new EmbeddedNode({ settings, application, storage, admission });
  } catch (error) {
    await storage.close();
    throw error;
  }
  await node.start(startup);
  return node;
}
