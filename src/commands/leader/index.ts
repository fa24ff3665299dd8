/**
 * omnikv leader: prints the leader, or exits with 69 if there is none. The command is for scripts,
 * and is hidden because `status` shows the same.
 */

import { ClusterCommand } from '../../cli/base/cluster-command.ts';
import { timeoutFlag } from '../../cli/base/flags.ts';
import { collectStatus, noLeaderError } from '../../core/admin/index.ts';

export default class Leader extends ClusterCommand {
  static override readonly effect = 'reads';
  static override hidden = true;
  static override summary = 'Show which node leads; leader move transfers leadership.';
  static override examples = ['<%= config.bin %> leader', '<%= config.bin %> leader --json'];
  static override flags = { timeout: timeoutFlag() };

  async run(): Promise<void> {
    const { flags } = await this.parse(Leader);
    const cluster = this.reachCluster(flags);
    const status = await this.step('asking the nodes', async () => {
      return await collectStatus(cluster, { timeoutMs: flags.timeout });
    });
    const { leader, nodes, quorum } = status;
    if (leader === undefined) throw noLeaderError(nodes, quorum);
    const ballot = nodes.find((node) => node.pid === leader)?.status?.ballot ?? null;
    this.output.line(`node ${leader} leads`);
    this.output.success({ leader, ballot });
  }
}
