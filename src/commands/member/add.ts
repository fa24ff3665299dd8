import { countFlag } from '../../cli/base/flags.ts';
import { newPlacementOf, placementFlags } from '../../cli/base/placement-flags.ts';
import { learnTimeoutFlag, MemberCommand } from '../../features/hosts/cli/member-command.ts';
import { MAX_INIT_NODES } from '../../core/base/limits.ts';

export default class MemberAdd extends MemberCommand {
  static override summary = 'Add new nodes to the cluster while clients work.';
  static override description =
    'New nodes copy all data before they count towards a quorum. Odd numbers of members are best: from three, ' +
    'add two. If the command is interrupted, run it again to continue.';
  static override examples = [
    '<%= config.bin %> member add',
    '<%= config.bin %> member add --count 2',
  ];
  static override flags = {
    count: countFlag({
      command: 'member add',
      name: 'count',
      max: MAX_INIT_NODES,
      typical: 1,
      description: 'how many nodes',
    }),
    ...placementFlags(),
    timeout: learnTimeoutFlag(),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(MemberAdd);
    await this.change(this.findCluster(flags), flags, {
      addedCount: flags.count,
      removed: [],
      placement: newPlacementOf(flags),
    });
  }
}
