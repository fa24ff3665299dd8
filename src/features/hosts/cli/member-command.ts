/** The base class of the commands that change the cluster's membership. */

import { advice, omnikv, type Advice } from '../../../core/base/advice/index.ts';
import { changeMembers, hostsOf, nodesWithHosts } from '../../../core/admin/index.ts';
import { readRetiring } from '../admin/retiring.ts';
import { readAuthorityOverview } from '../admin/rotate-authority.ts';
import {
  isRemote,
  localProvisioner,
  NO_PROVISIONER,
  type ReachedCluster,
} from '../../../core/cluster/index.ts';
import { DEFAULT_SNAPSHOT_TIMEOUT_MS } from '../../../core/base/limits.ts';
import type { Placement } from '../../../core/config/placement.ts';
import { ClusterCommand } from '../../../cli/base/cluster-command.ts';
import { byDefault, durationFlag } from '../../../cli/base/flags.ts';
import { renderMembers } from '../../../cli/views/render-members.ts';
import { warnIfRetiringEnds } from './render-retiring.ts';

export function learnTimeoutFlag() {
  const description = 'how long a change of members may take, with any copying of data';
  return durationFlag({ description, ...byDefault(DEFAULT_SNAPSHOT_TIMEOUT_MS) });
}

export abstract class MemberCommand extends ClusterCommand {
  protected async select(
    cluster: ReachedCluster,
    selectors: readonly string[] = [],
  ): Promise<readonly number[]> {
    return await this.selectNodes(cluster, { selectors, fallback: 'all', scope: 'cluster' });
  }

  protected async change(
    cluster: ReachedCluster,
    flags: { readonly timeout: number },
    {
      placement,
      ...what
    }: {
      readonly addedCount: number;
      readonly removed: readonly number[];
      readonly placement?: Placement;
    },
  ): Promise<void> {
    // The cluster forgets the address of a node that has left.
    const hosts = hostsOf(cluster);
    if (what.removed.some((pid) => hosts.has(pid))) {
      const verb = what.addedCount === 0 ? 'removing' : 'replacing';
      this.output.note(`${verb} ${nodesWithHosts(what.removed, hosts)}`);
    }
    if (what.removed.length > 0) {
      const client = await cluster.connect();
      warnIfRetiringEnds(
        this.output,
        await readRetiring(client).finally(() => client.close()),
        what.removed,
      );
    }
    const { interruption } = this;
    interruption.begin();
    const report = await this.step('changing the members', async (onStep) => {
      const { signal } = interruption;
      const provisioner = isRemote(cluster)
        ? NO_PROVISIONER
        : localProvisioner(cluster, onStep, placement);
      return await changeMembers(cluster, provisioner, {
        ...what,
        timeoutMs: flags.timeout,
        onStep,
        signal,
      });
    }).finally(() => interruption.end());
    const hasLeftHost = report.removed.some(({ movedTo }) => movedTo === null);
    renderMembers(this.output, report, hosts, hasLeftHost ? await keyWarning(cluster) : undefined);
  }
}

/** The members have already changed, so a cluster that does not answer gets the general warning. */
async function keyWarning(cluster: ReachedCluster): Promise<Advice> {
  const client = await cluster.connect();
  const overview = await readAuthorityOverview(client).catch(() => undefined);
  client.close();
  const kept = "a removed node's host keeps the authority's key, with which it can act as any node";
  return overview?.phase?.next === undefined
    ? advice`${kept}; to retire that key: ${omnikv`authority replace --save DIR`}`
    : `${kept}, and may have the new key too; finish the open rotation, and then rotate again`;
}
