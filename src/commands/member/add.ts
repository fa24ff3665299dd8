/**
 * omnikv member add: makes nodes, has them learn all data, and lets them take part.
 */

import { countFlag } from '../../cli/base/flags.js';
import { learnTimeoutFlag, MemberCommand } from '../../cli/member-command.js';
import { MAX_INIT_NODES } from '../../core/limits.js';

export default class MemberAdd extends MemberCommand {
  static override summary = 'Make new nodes that take part, while clients work.';
  static override description =
    'They learn all data first, and count only then. Odd numbers of members are best: from three, ' +
    'add two. The same command goes on where an interrupted one ended.';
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
    timeout: learnTimeoutFlag(),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(MemberAdd);
    await this.change(flags, { addedCount: flags.count, removed: [] });
  }
}
