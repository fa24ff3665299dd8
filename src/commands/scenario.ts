/**
 * omnikv scenario: creates one of the partial partitions that stall other consensus protocols,
 * based on the nodes' current roles.
 */

import { string } from '@oclif/core/args';
import { ClusterCommand } from '../cli/base/cluster-command.js';
import { faultDurationFlag, resetFlag } from '../cli/link-flags.js';
import { renderScenario } from '../cli/views/render-links.js';
import { runScenario } from '../core/management/admin/index.js';

export default class Scenario extends ClusterCommand {
  static override summary = 'Apply a named partial partition to the running cluster.';
  static override description =
    'quorum-loss: one follower, the hub, keeps its links with all nodes, all other links are cut. ' +
    'constrained: the same, the leader is cut off from the hub as well, and the log of the hub is ' +
    'made to fall behind first (under writes). chained: the leader loses its link with one ' +
    'follower. A scenario heals all other faults first; heal undoes it.';
  static override examples = [
    '<%= config.bin %> scenario quorum-loss',
    '<%= config.bin %> scenario constrained --for 30s',
    '<%= config.bin %> scenario chained --json',
  ];
  static override args = {
    scenario: string({
      description: 'quorum-loss, constrained or chained',
      required: true,
      ignoreStdin: true,
    }),
  };
  static override flags = { for: faultDurationFlag(), reset: resetFlag() };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Scenario);
    const cluster = this.findCluster(flags);
    const name = args.scenario;
    const report = await this.step(`scenario ${name}`, async (onStep) => {
      const options = { durationMs: flags.for, isReset: flags.reset, onStep };
      return await runScenario(cluster, { name, ...options });
    });
    renderScenario(this.output, report);
  }
}
