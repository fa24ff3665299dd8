import { BaseCommand } from '../cli/base/base-command.ts';
import { timeoutFlag } from '../cli/base/flags.ts';
import { renderTable } from '../cli/terminal/output.ts';
import { runningClusters, type RunningCluster } from '../core/cluster/running-clusters.ts';
import { CLUSTER_FEATURES } from '../features/cluster.ts';

export default class Clusters extends BaseCommand {
  static override readonly effect = 'reads';
  static override summary = 'List the running clusters on this machine and their paths.';
  static override description =
    'Clusters of other users, in containers, or without a running node are omitted. Other commands ' +
    'accept a directory of the list as --dir.';
  static override examples = ['<%= config.bin %> clusters', '<%= config.bin %> clusters --json'];
  static override flags = { timeout: timeoutFlag() };

  async run(): Promise<void> {
    const { flags } = await this.parse(Clusters);
    const clusters = await this.step('asking the nodes', async () => {
      return await runningClusters(CLUSTER_FEATURES, { timeoutMs: flags.timeout });
    });
    if (clusters.length === 0) this.output.note('no cluster runs on this machine');
    else {
      const rows = [['RUNNING', 'LEADER', 'DIRECTORY'], ...clusters.map(rowOf)];
      for (const row of renderTable(rows)) this.output.line(row);
    }
    for (const cluster of clusters) {
      if (cluster.kind !== 'lost') continue;
      const { osPids, problem } = cluster;
      this.output.note(
        `${problem}; its nodes are still running: kill ${osPids.join(' ')} stops them`,
      );
    }
    this.output.success({ clusters: clusters.map(toJson) });
  }
}

function rowOf(cluster: RunningCluster): readonly string[] {
  if (cluster.kind === 'lost') return [String(cluster.osPids.length), '?', cluster.directory];
  const { runningCount, nodeCount, leader, directory } = cluster;
  const who = leader === undefined ? 'none' : `node ${leader}`;
  return [`${runningCount} of ${nodeCount}`, who, directory];
}

function toJson(cluster: RunningCluster) {
  return cluster.kind === 'lost' ? cluster : { ...cluster, leader: cluster.leader ?? null };
}
