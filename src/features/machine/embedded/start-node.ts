/** Opens a node's directory, brings the node into its cluster, and starts it. */

import { MachineApplication } from '../state/application/machine-application.ts';
import type { Machine } from '../state/machine.ts';
import { admit } from './admission.ts';
import { EmbeddedNode } from './embedded-node.ts';
import { openNodeDirectory } from './node-directory.ts';
import { NodeHandle } from './node-handle.ts';
import type { ReplicatedNode, ReplicateOptions } from './replicated-node.ts';
import { checkSource, fillIfNeeded, type BackupTools } from './restore.ts';
import type { EmbeddedSettings } from './settings.ts';
import { Startup } from './startup.ts';

export async function startNode<State extends object, Command, Result, Saved>(
  machine: Machine<State, Command, Result, Saved>,
  settings: EmbeddedSettings,
  signal: ReplicateOptions['signal'],
  { openSource, writeFile }: BackupTools,
): Promise<ReplicatedNode<State, Command, Result>> {
  const application = new MachineApplication(machine);
  const { restoreFrom } = settings;
  const source = restoreFrom === undefined ? undefined : await openSource(machine, restoreFrom);
  const startup = new Startup(settings, signal);
  const opened = await openNodeDirectory(settings);
  let { storage } = opened;
  let node: EmbeddedNode;
  try {
    checkSource(settings, opened.admission, source);
    const applicant = { dirId: storage.identity.dirId, sourceId: source?.id };
    const admission = opened.admission ?? (await admit(settings, applicant, startup));
    if (await fillIfNeeded(settings, storage, admission, source)) {
      await storage.close();
      ({ storage } = await openNodeDirectory(settings));
    }
    node = new EmbeddedNode({ settings, application, storage, admission });
  } catch (error) {
    await storage.close();
    throw error;
  }
  await node.start(startup, { isRestart: opened.admission !== undefined });
  return new NodeHandle(node, machine.errors, writeFile);
}
