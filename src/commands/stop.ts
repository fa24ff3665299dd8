/** omnikv stop: shuts nodes down gracefully. Stopping a node that is down is not an error. */

import { boolean } from '@oclif/core/flags';
import { ClusterCommand, nameNodes, nodesArgument } from '../cli/base/cluster-command.ts';
import { byDefault, durationFlag } from '../cli/base/flags.ts';
import { renderStop } from '../cli/views/render-report.ts';
import { requireSavedData, stopNodes } from '../core/cluster/index.ts';
import { allPids, describeFailures, findDeadNodes } from '../core/admin/index.ts';
import { SHUTDOWN_GRACE_MS } from '../core/base/limits.ts';
import { stopChosenArchiver } from '../features/backup/cli/archiver.ts';
import { renderGatewayStop, stopChosenGateway } from '../features/redis/cli/redis-gateway.ts';

export default class Stop extends ClusterCommand {
  static override summary = 'Stop nodes, all of them unless some are named.';
  static override examples = ['<%= config.bin %> stop', '<%= config.bin %> stop 2,3'];
  static override args = {
    nodes: nodesArgument({
      isRequired: false,
      meaning: 'which nodes (all)',
      offersCompanions: true,
    }),
  };
  static override flags = {
    force: boolean({ description: 'also stop a node whose data is only in its memory' }),
    timeout: durationFlag({
      description: 'how long a process may take before it is killed',
      ...byDefault(SHUTDOWN_GRACE_MS),
    }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Stop);
    const choice = this.chooseProcesses(this.namedProcesses(args.nodes, flags), flags);
    const stopCompanions = async (stopsAllNodes = false) => {
      const directory = this.findGatewayDirectory(flags);
      const gateway = renderGatewayStop(
        this.output,
        await stopChosenGateway(directory, choice, flags.timeout),
      );
      const reportArchive = await stopChosenArchiver(
        this.output,
        directory,
        stopsAllNodes && choice.archiver === 'no' ? 'implied' : choice.archiver,
        flags.timeout,
      );
      return { gateway, reportArchive };
    };
    if (!choice.hasNodes) {
      const { gateway, reportArchive } = await stopCompanions();
      this.output.success({ ...gateway, ...(await reportArchive()) });
      return;
    }
    const cluster = this.findCluster(flags);
    const pids = await this.selectNodes(cluster, { selectors: choice.selectors, fallback: 'all' });
    if (!flags.force) await requireSavedData(cluster, pids);
    const isWholeCluster = pids.length === allPids(cluster).length;
    // The gateway needs the nodes for the commands in progress, and the archiver for their writes.
    const { gateway, reportArchive } = await stopCompanions(isWholeCluster);
    const report = await this.step(`stopping ${nameNodes(pids)}`, async (onStep) => {
      return await stopNodes(cluster, { pids, timeoutMs: flags.timeout, onStep });
    });
    // A node that did not answer, or has noticed damage only while it stopped, leaves its reason behind.
    const ended = report.nodes.flatMap(({ pid, outcome }) => (outcome === 'stopped' ? pid : []));
    const failed = (await findDeadNodes(cluster)).filter(({ pid }) => ended.includes(pid));
    for (const line of describeFailures(failed)) this.output.warn(line);
    const archive = await reportArchive({ report, isWholeCluster });
    renderStop(this.output, report, { ...gateway, ...archive });
    if (!isWholeCluster) await this.noteLostQuorum(cluster);
  }
}
