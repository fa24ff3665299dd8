import { nodesArgument } from '../../cli/base/cluster-command.js';
import { learnTimeoutFlag, MemberCommand } from '../../cli/member-command.js';
import { resolveSelectors } from '../../core/admin/index.js';

export default class MemberReplace extends MemberCommand {
  static override summary = 'Replace nodes with new ones, for example after a lost disk.';
  static override description =
    'The old nodes may be down, or without data. New nodes get new ids: what a node has promised is ' +
    'lost with its disk, so it never comes back under the old one. Several are replaced one after the ' +
    'other, those that are down first. If the command is interrupted, ' +
    'run it again to continue; name the node by its id then, because the leader may have changed.';
  static override examples = [
    '<%= config.bin %> member replace 2',
    '<%= config.bin %> member replace down',
  ];
  static override args = {
    nodes: nodesArgument({ isRequired: true, offersDown: true, meaning: 'which nodes' }),
  };
  static override flags = { timeout: learnTimeoutFlag() };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(MemberReplace);
    const selectors = args.nodes ?? [];
    const removed = await resolveSelectors(this.findCluster(flags), { selectors, fallback: 'all' });
    await this.change(flags, { addedCount: removed.length, removed });
  }
}
