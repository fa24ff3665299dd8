/**
 * omnikv leader: prints the leader, or exits with 69 if there is none. The command is for scripts,
 * and is hidden because `status` shows the same.
 */

import { ClusterCommand } from '../../cli/base/cluster-command.js';
import { timeoutFlag } from '../../cli/base/flags.js';
import { collectStatus } from '../../core/management/admin/index.js';
import { OmnikvError } from '../../core/base/errors.js';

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
    const { leader, runningCount, nodes } = status;
    if (leader === undefined) {
      const message = `no node leads: ${runningCount} of ${nodes.length} nodes running`;
      throw new OmnikvError('OMNIKV_NO_QUORUM', message, { suggestions: ['omnikv status'] });
    }
    const ballot = nodes.find((node) => node.pid === leader)?.status?.ballot ?? null;
    this.output.line(`node ${leader} leads`);
    this.output.success({ leader, ballot });
  }
}
