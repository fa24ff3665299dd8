/** omnikv adopt: makes a copy of a cluster directory the original. */

import { ClusterCommand } from '../cli/base/cluster-command.js';
import { advice, startNodes } from '../core/base/advice/index.js';
import { adoptCluster, isBackupConfigured } from '../core/management/cluster/index.js';

export default class Adopt extends ClusterCommand {
  static override summary = 'Make a copied cluster directory the original.';
  static override description =
    'A move to another file system or host copies the data, and a copy never writes the archive of its original. ' +
    'After this command, the directory continues that archive. Never start the former original again.';
  static override examples = ['<%= config.bin %> adopt', '<%= config.bin %> adopt --json'];

  async run(): Promise<void> {
    const { flags } = await this.parse(Adopt);
    const cluster = this.findCluster(flags);
    const { directory } = cluster.layout;
    const { from, former } = await adoptCluster(cluster);
    this.output.line(`${directory} is ${from === undefined ? 'already' : 'now'} the original`);
    if (former === 'marked') this.output.note(`${from} is a copy from now on`);
    if (former === 'unmarked')
      this.output.warn(
        `${from} cannot be written, so it is not marked as a copy; never start it again`,
      );
    if (from !== undefined && isBackupConfigured(cluster))
      this.output.note(advice`to continue its archive: ${startNodes()}`);
    this.output.success({ directory, from: from ?? null });
  }
}
