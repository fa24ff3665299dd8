/**
 * omnikv scenario: creates one of the partial partitions that stall other consensus protocols,
 * based on the nodes' current roles.
 */

import { string } from '@oclif/core/args';
import { ClusterCommand } from '../cli/base/cluster-command.ts';
import { faultDurationFlag, resetFlag } from '../lab/cli/link-flags.ts';
import { renderScenario } from '../lab/cli/render-links.ts';
import { runScenario } from '../lab/faults/scenario.ts';

export default class Scenario extends ClusterCommand {
  static override summary = 'Apply a named partial partition to the running cluster.';
  static override description =
    'In quorum-loss, one follower, the hub, keeps its links with all nodes, and all other links ' +
    'are cut. In constrained, the leader also loses its link with the hub. That link is cut ' +
    "first, so that the hub's log falls behind if clients are writing. In chained, the leader " +
    'loses its link with one follower. A scenario first heals all other faults, and omnikv heal ' +
    'undoes it.';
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
