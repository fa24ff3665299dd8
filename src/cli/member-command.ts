/** The base class of the commands that change the cluster's membership. */

import { changeMembers } from '../core/admin/index.js';
import { localProvisioner } from '../core/cluster/index.js';
import { DEFAULT_SNAPSHOT_TIMEOUT_MS } from '../core/limits.js';
import { ClusterCommand, type DirectoryFlags } from './base/cluster-command.js';
import { byDefault, durationFlag } from './base/flags.js';
import { renderMembers } from './views/render-members.js';

export function learnTimeoutFlag() {
  const description = 'how long the new nodes may take to learn all data';
  return durationFlag({ description, ...byDefault(DEFAULT_SNAPSHOT_TIMEOUT_MS) });
}

export abstract class MemberCommand extends ClusterCommand {
  protected async change(
    flags: DirectoryFlags & { readonly timeout: number },
    what: { readonly addedCount: number; readonly removed: readonly number[] },
  ): Promise<void> {
    const cluster = this.findCluster(flags);
    const { interruption } = this;
    interruption.begin();
    const report = await this.step('changing the members', async (onStep) => {
      const { signal } = interruption;
      return await changeMembers(cluster, localProvisioner(cluster, onStep), {
        ...what,
        timeoutMs: flags.timeout,
        onStep,
        signal,
      });
    }).finally(() => interruption.end());
    renderMembers(this.output, report);
  }
}
