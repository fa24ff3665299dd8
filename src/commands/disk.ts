/** omnikv disk: injects, lists and heals the faults of the nodes' disks. */

import { boolean } from '@oclif/core/flags';
import { ClusterCommand, nodesArgument } from '../cli/base/cluster-command.ts';
import { durationFlag } from '../cli/base/flags.ts';
import { usageError } from '../cli/base/to-omnikv-error.ts';
import { faultDurationFlag } from '../lab/cli/link-flags.ts';
import {
  renderBrokenDisks,
  renderDiskFaultList,
  renderHealedDisks,
} from '../lab/cli/render-disks.ts';
import { breakDisks, healDisks } from '../lab/faults/disk-faults.ts';
import { diskFaultsOf } from '../core/admin/nodes/injected-faults.ts';
import type { DiskFault } from '../core/store/wire/disk-fault.ts';

const ACTIONS = ['delay', 'stall', 'heal'] as const;

export default class Disk extends ClusterCommand {
  static override summary = 'Slow down or stall disks; without nodes, list their faults.';
  static override description =
    'The fault applies to every sync of the log and of snapshots, and replaces an earlier one. It ' +
    'loses no data, and stays across restarts until --for ends it, or --heal or heal removes it.';
  static override examples = [
    '<%= config.bin %> disk 2 --delay 300ms --for 30s',
    '<%= config.bin %> disk leader --stall --for 2s',
    '<%= config.bin %> disk 2 --heal',
    '<%= config.bin %> disk',
  ];
  static override args = {
    nodes: nodesArgument({ isRequired: false, offersDown: false, meaning: 'whose disks' }),
  };
  static override flags = {
    delay: durationFlag({ description: 'how much longer each sync takes' }),
    stall: boolean({ description: 'let no sync complete' }),
    heal: boolean({ description: 'remove the fault; without nodes, from all disks' }),
    for: faultDurationFlag(),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Disk);
    const selectors = args.nodes ?? [];
    const action = chooseAction(flags, selectors.length > 0);
    const cluster = this.findCluster(flags);
    if (action === undefined) {
      renderDiskFaultList(this.output, diskFaultsOf(cluster));
      return;
    }
    const pids = await this.selectNodes(cluster, { selectors, fallback: 'all' });
    if (action === 'heal') {
      const report = await this.step('healing disks', async (onStep) => {
        return await healDisks(cluster, { pids, onStep });
      });
      renderHealedDisks(this.output, report);
      return;
    }
    const fault: DiskFault =
      flags.delay === undefined ? { kind: 'stall' } : { kind: 'delay', delayMs: flags.delay };
    const report = await this.step('changing disks', async (onStep) => {
      return await breakDisks(cluster, { pids, fault, durationMs: flags.for, onStep });
    });
    renderBrokenDisks(this.output, report, flags.for);
  }
}

type Action = (typeof ACTIONS)[number];

/** Returns undefined if the command only lists the faults. Throws `OMNIKV_USAGE`. */
function chooseAction(
  flags: Readonly<Partial<Record<Action | 'for', unknown>>>,
  hasNodes: boolean,
): Action | undefined {
  const [action, second] = ACTIONS.filter((name) => Boolean(flags[name]));
  if (second !== undefined) {
    throw usageError('disk', `--${action} and --${second} exclude each other`);
  }
  if (flags.for !== undefined && action !== 'delay' && action !== 'stall') {
    throw usageError('disk', '--for needs --delay or --stall');
  }
  if (hasNodes && action === undefined) {
    throw usageError('disk', 'disk needs one of --delay, --stall, --heal');
  }
  if (!hasNodes && action !== undefined && action !== 'heal') {
    throw usageError('disk', `disk needs NODES for --${action}`);
  }
  return action;
}
