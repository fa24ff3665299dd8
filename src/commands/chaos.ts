/**
 * omnikv chaos: kills and pauses nodes or breaks their disks for a while, then restores them all.
 *
 * The seed determines the kinds of faults, their times and the random choices, but not which node
 * is the leader at that moment.
 */

import { boolean, string } from '@oclif/core/flags';
import { ClusterCommand } from '../cli/base/cluster-command.ts';
import { byDefault, durationFlag } from '../cli/base/flags.ts';
import { mixOf } from '../lab/cli/chaos-mix.ts';
import {
  actionToJson,
  chaosToJson,
  describeAction,
  describeChaos,
} from '../lab/cli/render-chaos.ts';
import { drawSeed, formatSeed, randomOf, seedFlag } from '../lab/cli/seeds.ts';
import { DEFAULT_CHAOS_MIX } from '../lab/faults/chaos-draws.ts';
import { runChaos } from '../lab/faults/chaos.ts';

export default class Chaos extends ClusterCommand {
  static override summary = 'Kill and pause nodes of the running cluster for a while.';
  static override description =
    'At most a minority is broken at once, unless --quorum-loss allows more. In the end, also ' +
    'after Ctrl-C, every node runs again. A node that exits by itself or does not come back is an ' +
    'error. Load the cluster meanwhile with bench --record, and check the result with check and verify.';
  static override examples = [
    '<%= config.bin %> chaos --for 1s --seed 42',
    '<%= config.bin %> chaos --for 1s --mix pause,disk --json',
  ];
  static override flags = {
    for: durationFlag({ description: 'how long', ...byDefault(60_000) }),
    seed: seedFlag({
      name: 'seed',
      description: 'repeat a run (default: a random seed, which is printed)',
    }),
    mix: string({
      description: 'a list of crash, pause and disk (a slow or stalled disk)',
      default: DEFAULT_CHAOS_MIX,
      helpValue: 'KINDS',
    }),
    'quorum-loss': boolean({ description: 'break any number of nodes at once, even a majority' }),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(Chaos);
    const mix = mixOf('chaos', flags.mix);
    const seed = flags.seed ?? drawSeed();
    const cluster = this.findCluster(flags);
    if (!this.output.isJson) this.output.note(`seed ${formatSeed(seed)}`);
    this.interruption.begin();
    const report = await runChaos(cluster, {
      durationMs: flags.for,
      mix,
      randomOf: (lane) => randomOf(seed, `lane ${lane}`),
      atOnce: flags['quorum-loss'] ? 'any' : 'minority',
      signal: this.interruption.signal,
      onAction: (action) => {
        this.output.line(describeAction(action));
        this.output.streamItem(actionToJson(action));
      },
    });
    this.interruption.end();
    this.output.line(describeChaos(report));
    const interrupted = this.interruption.error('chaos was interrupted; every node runs again');
    const answer = { seed: formatSeed(seed), ...chaosToJson(report) };
    this.conclude(answer, report.problem ?? interrupted);
  }
}
