/**
 * omnikv pause: suspends nodes with SIGSTOP, until `resume` or for a given time.
 *
 * With --for the command keeps running, and resumes the nodes before it exits, even if it is
 * interrupted.
 */

import { ClusterCommand, nameNodes, nodesArgument } from '../cli/base/cluster-command.ts';
import { durationFlag } from '../cli/base/flags.ts';
import { renderPause, renderResume } from '../cli/views/render-report.ts';
import { pauseNodes, resumeNodes, type Cluster, type ResumeReport } from '../core/cluster/index.ts';

export default class Pause extends ClusterCommand {
  static override summary = 'Freeze nodes (SIGSTOP); resume lets them run again.';
  static override description =
    'A paused node keeps its process, its data and its connections, but does not respond. With --for ' +
    'the command stays until the time is over and resumes the nodes, also on Ctrl-C.';
  static override examples = [
    '<%= config.bin %> pause 2',
    '<%= config.bin %> pause leader --for 500ms',
  ];
  static override args = {
    nodes: nodesArgument({ isRequired: true, meaning: 'which nodes' }),
  };
  static override flags = {
    for: durationFlag({ description: 'resume them after this time' }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Pause);
    const cluster = this.findCluster(flags);
    const pids = await this.selectNodes(cluster, { selectors: args.nodes ?? [], fallback: 'all' });
    if (flags.for === undefined) {
      const report = await this.step(`pausing ${nameNodes(pids)}`, async (onStep) => {
        return await pauseNodes(cluster, { pids, onStep });
      });
      renderPause(this.output, report);
      this.output.success({ nodes: report.nodes });
      await this.noteLostQuorum(cluster);
      return;
    }
    this.interruption.begin();
    await this.#pauseFor(cluster, pids, flags.for).finally(() => this.interruption.end());
  }

  async #pauseFor(cluster: Cluster, pids: readonly number[], durationMs: number): Promise<void> {
    const { interruption } = this;
    // If this throws, it has already resumed the nodes that it paused.
    const paused = await pauseNodes(cluster, { pids });
    let resumed: ResumeReport;
    try {
      renderPause(this.output, paused);
      await this.step(`${nameNodes(pids)} paused`, async () => {
        await interruption.sleep(durationMs);
      });
    } finally {
      resumed = await resumeNodes(cluster, { pids });
    }
    renderResume(this.output, resumed);
    const interrupted = interruption.error('pause was interrupted; the nodes are running again');
    this.conclude({ nodes: resumed.nodes }, interrupted);
  }
}
