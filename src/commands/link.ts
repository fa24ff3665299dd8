import { ClusterCommand, type DirectoryFlags } from '../cli/base/cluster-command.ts';
import { durationFlag } from '../cli/base/flags.ts';
import {
  byteRateFlag,
  faultDurationFlag,
  linksArgument,
  percentFlag,
} from '../lab/cli/link-flags.ts';
import { renderBrokenLinks, renderFaultList } from '../lab/cli/render-links.ts';
import { shapeOf } from '../lab/cli/link-shape.ts';
import { usageError } from '../cli/base/to-omnikv-error.ts';
import { breakLinks } from '../lab/faults/link-faults.ts';
import { linkFaultsOf } from '../core/admin/nodes/injected-faults.ts';
import { resolveLinks } from '../lab/faults/resolve-links.ts';

export default class Link extends ClusterCommand {
  static override summary = 'Make links slow and lossy; without links, list all faults.';
  static override description =
    'The faults apply to each direction separately: --delay 50ms adds 100ms to a round trip. A setting that is ' +
    'omitted is reset to that of a healthy link; a cut stays. heal removes ' +
    'all faults.';
  static override examples = [
    '<%= config.bin %> link 1-3 --delay 50ms --jitter 10ms --drop 5% --for 30s',
    "<%= config.bin %> link '1>3' --duplicate 1% --reorder 2%",
    '<%= config.bin %> link leader-followers --rate 100KiB',
    '<%= config.bin %> link',
  ];
  static override args = { links: linksArgument({ isRequired: false, meaning: 'which links' }) };
  static override flags = {
    delay: durationFlag({ description: 'how much later a frame arrives' }),
    jitter: durationFlag({ description: 'random variation of the delay' }),
    drop: percentFlag({ description: 'frames that are lost' }),
    duplicate: percentFlag({ description: 'frames that arrive twice' }),
    reorder: percentFlag({ description: 'frames that others overtake' }),
    rate: byteRateFlag({ description: 'the bandwidth limit, in bytes per second' }),
    for: faultDurationFlag(),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Link);
    if (args.links === undefined) {
      this.#list(flags);
      return;
    }
    const shape = shapeOf(flags);
    const cluster = this.findCluster(flags);
    const links = await resolveLinks(cluster, args.links);
    const report = await this.step('changing links', async (onStep) => {
      const change = { kind: 'shape', shape } as const;
      return await breakLinks(cluster, { links, change, durationMs: flags.for, onStep });
    });
    renderBrokenLinks(this.output, report, flags.for);
  }

  #list(flags: DirectoryFlags): void {
    const shaping = Object.keys(flags).find((name) => name in Link.flags);
    if (shaping !== undefined) throw usageError('link', `link needs LINKS for --${shaping}`);
    const cluster = this.findCluster(flags);
    renderFaultList(this.output, linkFaultsOf(cluster));
  }
}
