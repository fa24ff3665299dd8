import { ClusterCommand } from '../../cli/base/cluster-command.ts';
import { timeoutFlag } from '../../cli/base/flags.ts';
import { nextUpgradeStep, upgradeLines, upgradeToJson } from '../../cli/views/render-upgrade.ts';
import { readVersion } from '../../core/base/package-path.ts';
import { collectStatus, noLeaderError, upgradeOf } from '../../core/admin/index.ts';

export default class Upgrade extends ClusterCommand {
  static override readonly effect = 'reads';
  static override summary = 'Show the running releases, and whether you can roll back.';
  static override description =
    'Lists the release of each node, gateway and archiver, and the feature level of the cluster. It ' +
    'changes nothing. Without a leader the level is not known, and the exit status is 69.';
  static override examples = ['<%= config.bin %> upgrade', '<%= config.bin %> upgrade --json'];
  static override flags = { timeout: timeoutFlag() };

  async run(): Promise<void> {
    const { flags } = await this.parse(Upgrade);
    const cluster = this.reachCluster(flags);
    const status = await this.step('asking the nodes', async () => {
      return await collectStatus(cluster, { timeoutMs: flags.timeout });
    });
    const upgrade = upgradeOf(status, readVersion());
    for (const line of upgradeLines(upgrade)) this.output.line(line);
    const next = nextUpgradeStep(upgrade);
    if (next !== undefined) this.output.note(next);
    const failure =
      upgrade.level === undefined ? noLeaderError(status.nodes, status.quorum) : undefined;
    this.conclude(upgradeToJson(upgrade), failure);
  }
}
