import { omnikv } from '../../core/base/advice/index.ts';
import { nodesArgument } from '../../cli/base/cluster-command.ts';
import { learnTimeoutFlag, MemberCommand } from '../../features/hosts/cli/member-command.ts';
import { renderInvitation } from '../../features/hosts/cli/render-access.ts';
import { createInvitation } from '../../features/hosts/admin/access.ts';
import { describeReplacedHost } from '../../features/hosts/admin/replaced-host.ts';
import { hostsOf } from '../../core/admin/index.ts';
import type { ReachedCluster } from '../../core/cluster/index.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import { DEFAULT_INVITATION_MS } from '../../core/base/limits.ts';

export default class MemberReplace extends MemberCommand {
  static override summary = 'Replace nodes with new ones, for example after a lost disk.';
  static override description =
    'The old nodes may be down, or without data. The new nodes get new ids, because a node that ' +
    'has lost its disk has forgotten its promises. Several nodes are replaced one after the ' +
    'other, those that are down first. If the command is interrupted, run it again to continue. ' +
    'Name the node by its id then, because a host or a word such as leader may now mean another node.';
  static override examples = [
    '<%= config.bin %> member replace 2',
    '<%= config.bin %> member replace down',
  ];
  static override args = {
    nodes: nodesArgument({ isRequired: true, offersDown: true, meaning: 'which nodes' }),
  };
  static override flags = { timeout: learnTimeoutFlag() };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(MemberReplace);
    const cluster = this.reachCluster(flags);
    const removed = await this.select(cluster, args.nodes);
    const remote = removed.find((pid) => !cluster.pids.includes(pid));
    if (remote === undefined)
      await this.change(cluster, flags, { addedCount: removed.length, removed });
    else if (removed.length === 1) await this.#invite(cluster, remote);
    else {
      const message = `node ${remote} is on another host, and such nodes are replaced one at a time`;
      throw new OmnikvError('OMNIKV_USAGE', message, {
        suggestions: [omnikv`member replace ${remote}`],
      });
    }
  }

  /** No command can create a node on another host, so the new host joins with an invitation. */
  async #invite(cluster: ReachedCluster, replaces: number): Promise<void> {
    const offer = { role: 'node', replaces } as const;
    const replaced = await describeReplacedHost(cluster, replaces);
    const client = await cluster.connect();
    try {
      const created = await createInvitation(client, { offer, validForMs: DEFAULT_INVITATION_MS });
      renderInvitation(this.output, offer, created, { ...replaced, hosts: hostsOf(cluster) });
    } finally {
      client.close();
    }
  }
}
