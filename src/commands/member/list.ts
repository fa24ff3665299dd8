import { omnikv, startNodes } from '../../core/base/advice/index.ts';
import { ClusterCommand } from '../../cli/base/cluster-command.ts';
import { timeoutFlag } from '../../cli/base/flags.ts';
import { memberTable } from '../../cli/views/render-members.ts';
import { collectStatus } from '../../core/admin/index.ts';
import { statusToJson } from '../../features/monitor/findings/status-json.ts';
import { OmnikvError } from '../../core/base/errors.ts';

export default class MemberList extends ClusterCommand {
  static override readonly effect = 'reads';
  static override summary = 'List the members, joining nodes and removed nodes.';
  static override examples = [
    '<%= config.bin %> member list',
    '<%= config.bin %> member list --json',
  ];
  static override flags = { timeout: timeoutFlag() };

  async run(): Promise<void> {
    const { flags } = await this.parse(MemberList);
    const cluster = this.reachCluster(flags);
    const status = await this.step('asking the nodes', async () => {
      return await collectStatus(cluster, { timeoutMs: flags.timeout });
    });
    const { configuration, nodes } = status;
    if (configuration === undefined) {
      const running = nodes.filter(({ state }) => state === 'running').length;
      const message = `no node reports the members: ${running} of ${nodes.length} nodes running`;
      throw new OmnikvError('OMNIKV_UNREACHABLE', message, {
        suggestions: [running === 0 && cluster.pids.length > 0 ? startNodes() : omnikv`status`],
      });
    }
    for (const line of memberTable(status, configuration)) this.output.line(line);
    const { configurationId, members, sinceIdx } = configuration;
    this.output.success({ configurationId, members, sinceIdx, nodes: statusToJson(status).nodes });
  }
}
