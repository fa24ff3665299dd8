/** omnikv stop: shuts nodes down gracefully. Stopping a node that is down is not an error. */

import { boolean } from '@oclif/core/flags';
import { ClusterCommand, nameNodes, nodesArgument } from '../cli/base/cluster-command.ts';
import type { ReportStop, StoppedNodes } from '../cli/extension/command-feature.ts';
import { byDefault, durationFlag } from '../cli/base/flags.ts';
import {
  companionsOf,
  describeCompanions,
  chooseProcesses,
  namedProcesses,
} from '../cli/extension/companions.ts';
import { renderStop } from '../cli/views/render-report.ts';
import { requireSavedData, stopNodes } from '../core/cluster/index.ts';
import { allPids, describeFailures, findDeadNodes } from '../core/admin/index.ts';
import { SHUTDOWN_GRACE_MS } from '../core/base/limits.ts';
import { COMMAND_FEATURES } from '../features/commands.ts';

const COMPANIONS = companionsOf(COMMAND_FEATURES);

export default class Stop extends ClusterCommand {
  static override summary = 'Stop nodes, all of them unless some are named.';
  static override examples = ['<%= config.bin %> stop', '<%= config.bin %> stop 2,3'];
  static override args = {
    nodes: nodesArgument({
      isRequired: false,
      meaning: 'which nodes (all)',
      others: describeCompanions(COMPANIONS),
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
    const context = { ...this.contextOf(flags), timeoutMs: flags.timeout };
    const choice = chooseProcesses(
      COMPANIONS,
      context,
      namedProcesses(COMPANIONS, context, args.nodes),
    );
    const stopCompanions = async (stopsAllNodes = false) => {
      const reports: ReportStop[] = [];
      for (const { word, stop } of COMPANIONS)
        reports.push(await stop(context, choice.of(word), stopsAllNodes));
      return async (nodes?: StoppedNodes) => {
        const json = {};
        for (const report of reports) Object.assign(json, await report(nodes));
        return json;
      };
    };
    if (!choice.hasNodes) {
      const reportCompanions = await stopCompanions();
      this.output.success(await reportCompanions());
      return;
    }
    const cluster = this.findCluster(flags);
    const pids = await this.selectNodes(cluster, { selectors: choice.selectors, fallback: 'all' });
    if (!flags.force) await requireSavedData(cluster, pids);
    const isWholeCluster = pids.length === allPids(cluster).length;
    // The gateway needs the nodes for the commands in progress, and the archiver for their writes.
    const reportCompanions = await stopCompanions(isWholeCluster);
    const report = await this.step(`stopping ${nameNodes(pids)}`, async (onStep) => {
      return await stopNodes(cluster, { pids, timeoutMs: flags.timeout, onStep });
    });
    // A node that did not answer, or has noticed damage only while it stopped, leaves its reason behind.
    const ended = report.nodes.flatMap(({ pid, outcome }) => (outcome === 'stopped' ? pid : []));
    const failed = (await findDeadNodes(cluster)).filter(({ pid }) => ended.includes(pid));
    for (const line of describeFailures(failed)) this.output.warn(line);
    renderStop(this.output, report, await reportCompanions({ report, isWholeCluster }));
    if (!isWholeCluster) await this.noteLostQuorum(cluster);
  }
}
