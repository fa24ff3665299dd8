/** omnikv heal: removes the faults of the named links, or all faults. It is idempotent (U7). */

import { ClusterCommand } from '../cli/base/cluster-command.ts';
import { linksArgument } from '../lab/cli/link-flags.ts';
import { renderHealed } from '../lab/cli/render-links.ts';
import { healAll } from '../lab/faults/disk-faults.ts';
import { healLinks } from '../lab/faults/link-faults.ts';
import { resolveLinks } from '../lab/faults/resolve-links.ts';

export default class Heal extends ClusterCommand {
  static override summary = 'Heal all links and disks, or only the named links.';
  static override description =
    'Undoes cut, link, disk and scenario. Nodes that are down or paused stay so: recover and resume ' +
    'bring them back.';
  static override examples = ['<%= config.bin %> heal', '<%= config.bin %> heal 1-3 --json'];
  static override args = { links: linksArgument({ isRequired: false, meaning: 'which links' }) };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Heal);
    const cluster = this.findCluster(flags);
    const texts = args.links ?? [];
    const links = texts.length === 0 ? undefined : await resolveLinks(cluster, texts);
    const report = await this.step('healing', async (onStep) => {
      if (links === undefined) return await healAll(cluster, { onStep });
      return { ...(await healLinks(cluster, { links, onStep })), healedDisks: [] };
    });
    renderHealed(this.output, report);
  }
}
