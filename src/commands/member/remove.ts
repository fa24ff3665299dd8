import { nodesArgument } from '../../cli/base/cluster-command.ts';
import { learnTimeoutFlag, MemberCommand } from '../../features/hosts/cli/member-command.ts';

export default class MemberRemove extends MemberCommand {
  static override summary = 'Remove nodes permanently while clients work.';
  static override description =
    'The cluster decides the change, then the nodes stop and their data is moved aside. The leader can be removed, too.';
  static override examples = [
    '<%= config.bin %> member remove 3',
    '<%= config.bin %> member remove leader',
  ];
  static override args = {
    nodes: nodesArgument({ isRequired: true, offersDown: true, meaning: 'which nodes' }),
  };
  static override flags = { timeout: learnTimeoutFlag() };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(MemberRemove);
    const cluster = this.reachCluster(flags);
    const removed = await this.select(cluster, args.nodes);
    await this.change(cluster, flags, { addedCount: 0, removed });
  }
}
