/** omnikv crash: kills nodes with SIGKILL. No acknowledged write is lost (S2). */

import { ClusterCommand, nameNodes, nodesArgument } from '../cli/base/cluster-command.ts';
import { timeoutFlag } from '../cli/base/flags.ts';
import { renderStop } from '../cli/views/render-report.ts';
import { crashNodes } from '../core/cluster/index.ts';

export default class Crash extends ClusterCommand {
  static override summary = 'Kill nodes at once (SIGKILL); recover brings them back.';
  static override examples = ['<%= config.bin %> crash 2', '<%= config.bin %> crash leader'];
  static override args = {
    nodes: nodesArgument({ isRequired: true, meaning: 'which nodes' }),
  };
  static override flags = { timeout: timeoutFlag() };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Crash);
    const cluster = this.findCluster(flags);
    const pids = await this.selectNodes(cluster, { selectors: args.nodes ?? [], fallback: 'down' });
    const report = await this.step(`killing ${nameNodes(pids)}`, async (onStep) => {
      return await crashNodes(cluster, { pids, timeoutMs: flags.timeout, onStep });
    });
    renderStop(this.output, report);
    await this.noteLostQuorum(cluster);
  }
}
