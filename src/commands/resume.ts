/**
 * omnikv resume: continues paused nodes with SIGCONT. Resuming a running node is not an error (U7).
 */

import { ClusterCommand, describeWork, nodesArgument } from '../cli/base/cluster-command.ts';
import { renderResume } from '../cli/views/render-report.ts';
import { resumeNodes } from '../core/cluster/index.ts';

export default class Resume extends ClusterCommand {
  static override summary = 'Let paused nodes run again, all unless some are named.';
  static override examples = ['<%= config.bin %> resume', '<%= config.bin %> resume 2 --json'];
  static override args = {
    nodes: nodesArgument({ isRequired: false, meaning: 'which nodes (the paused ones)' }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Resume);
    const cluster = this.findCluster(flags);
    const selectors = args.nodes ?? [];
    const pids = await this.selectNodes(cluster, { selectors, fallback: 'paused' });
    const report = await this.step(describeWork('resuming', pids), async (onStep) => {
      return await resumeNodes(cluster, { pids, onStep });
    });
    renderResume(this.output, report);
    this.output.success({ nodes: report.nodes });
  }
}
