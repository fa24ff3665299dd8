import { string } from '@oclif/core/flags';
import { ClusterCommand } from '../cli/base/cluster-command.ts';
import { timeoutFlag } from '../cli/base/flags.ts';
import { sentenceOn, statusToJson } from '../features/monitor/findings/status-json.ts';
import { collectOverview } from '../core/admin/status/collect-overview.ts';
import { parseWaitCondition, waitFor } from '../core/admin/index.ts';

export default class Wait extends ClusterCommand {
  static override readonly effect = 'reads';
  static override summary = 'Wait until the cluster meets a condition, or exit with 124.';
  static override examples = [
    '<%= config.bin %> wait --for leader',
    '<%= config.bin %> wait --for synced --timeout 30s',
    '<%= config.bin %> wait --for node=2:down',
  ];
  static override flags = {
    for: string({
      description: 'leader, quorum, synced, decided=N, node=NODE:up or node=NODE:down',
      required: true,
      helpValue: 'WHAT',
    }),
    timeout: timeoutFlag(),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(Wait);
    const cluster = this.reachCluster(flags);
    const [, node, state] = /^node=(.+):(up|down)$/.exec(flags.for) ?? [];
    const condition = parseWaitCondition(
      node === undefined ? flags.for : `node=${await this.nodeId(cluster, node)}:${state}`,
      cluster.network.isEnabled ? undefined : cluster.pids,
    );
    const { status } = await this.step(`waiting for ${flags.for}`, async (onStep) => {
      await waitFor(cluster, { condition, timeoutMs: flags.timeout, onStep });
      return await collectOverview(cluster, { timeoutMs: flags.timeout });
    });
    this.output.prose(sentenceOn(status));
    this.output.success(statusToJson(status, this.output.audience));
  }
}
