import { string } from '@oclif/core/args';
import { omnikv } from '../../core/base/advice/index.ts';
import { ClusterCommand } from '../../cli/base/cluster-command.ts';
import { timeoutFlag } from '../../cli/base/flags.ts';
import { moveLeader } from '../../core/admin/index.ts';
import { OmnikvError } from '../../core/base/errors.ts';

export default class LeaderMove extends ClusterCommand {
  static override summary = 'Transfer leadership to another node without downtime.';
  static override description =
    'No request is rejected or lost: the leader stays in charge until the other node has taken ' +
    'over. Without NODE, an up-to-date follower with the highest priority takes over, or else ' +
    'the follower with the longest log. The new leader stays until it loses the leadership, even ' +
    'if another node has a higher priority.';
  static override examples = [
    '<%= config.bin %> leader move',
    '<%= config.bin %> leader move 2 --timeout 10s',
  ];
  static override args = {
    node: string({ description: 'the new leader: 2, HOST or random', ignoreStdin: true }),
  };
  static override flags = { timeout: timeoutFlag() };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(LeaderMove);
    const cluster = this.reachCluster(flags);
    let to: number | undefined;
    if (args.node !== undefined) {
      const isRandom = args.node === 'random';
      const selectors = [isRandom ? 'followers' : args.node];
      const options = { selectors, fallback: 'all', scope: 'cluster' } as const;
      const found = await this.selectNodes(cluster, options);
      const at = Math.floor(Math.random() * found.length);
      const pids = isRandom ? found.slice(at, at + 1) : found;
      if (pids.length !== 1) {
        const message = `one node leads, and ${args.node} names ${pids.length}`;
        throw new OmnikvError('OMNIKV_USAGE', message, { suggestions: [omnikv`leader move 2`] });
      }
      to = pids[0];
    }
    const report = await this.step('transferring leadership', async (onStep) => {
      return await moveLeader(cluster, { to, isPinned: true, timeoutMs: flags.timeout, onStep });
    });
    const { outcome, from, leader } = report;
    if (outcome === 'ledAlready') this.output.note(`node ${leader} is already the leader`);
    else this.output.line(`node ${leader} leads, node ${from} has handed over`);
    if (!report.isPinned) {
      this.output.note(
        `node ${leader} has not confirmed that it stays, so a node with a higher priority may take over`,
      );
    }
    this.output.success({ outcome, from, leader });
  }
}
