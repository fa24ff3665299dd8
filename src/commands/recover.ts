import { ClusterCommand, describeWork, nodesArgument } from '../cli/base/cluster-command.ts';
import { startTimeoutFlag } from '../cli/base/flags.ts';
import { companionsOf, together } from '../cli/extension/companions.ts';
import { noteNoneDown, notePaused, renderRecover } from '../cli/views/render-report.ts';
import { awaitOrphans, recoverNodes } from '../core/cluster/index.ts';
import { COMMAND_FEATURES } from '../features/commands.ts';

const COMPANIONS = companionsOf(COMMAND_FEATURES);

export default class Recover extends ClusterCommand {
  static override summary = 'Start nodes that are down, and wait until they catch up.';
  static override description =
    'Reports how many entries a node read from its disk and from its peers. Without a quorum it exits once the ' +
    'node is up, and says what is missing. It also starts the archiver of --backup, if that is down, and fails if it cannot work.';
  static override examples = ['<%= config.bin %> recover 2', '<%= config.bin %> recover'];
  static override args = {
    nodes: nodesArgument({ isRequired: false, meaning: 'which nodes (down)' }),
  };
  static override flags = { timeout: startTimeoutFlag() };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Recover);
    const context = { ...this.contextOf(flags), timeoutMs: flags.timeout };
    const cluster = this.findCluster(flags);
    await awaitOrphans(cluster);
    const selectors = args.nodes ?? [];
    const pids = await this.selectNodes(cluster, { selectors, fallback: 'down' });
    await this.noteFailures(cluster, pids);
    const report = await this.step(describeWork('recovering', pids), async (onStep) => {
      return await recoverNodes(cluster, { pids, timeoutMs: flags.timeout, onStep });
    });
    if (report.nodes.length === 0) noteNoneDown(this.output, cluster);
    if (selectors.length === 0) {
      const paused = await this.selectNodes(cluster, { selectors, fallback: 'paused' });
      notePaused(this.output, paused);
    }
    const started = [];
    for (const { recover } of COMPANIONS)
      if (recover) started.push(await recover(context, cluster, report.leader !== undefined));
    const { render, failure } = together(started);
    renderRecover(this.output, report, render, failure);
  }
}
