import { string } from '@oclif/core/args';
import { boolean } from '@oclif/core/flags';
import { again } from '../../core/base/advice/index.ts';
import { byDefault, durationFlag } from '../../cli/base/flags.ts';
import { MemberCommand } from '../../features/hosts/cli/member-command.ts';
import { ask, canAsk } from '../../cli/terminal/ask.ts';
import { describeAbandonment, renderAbandoned } from '../../cli/views/render-abandonment.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import { ABANDON_TIMEOUT_MS } from '../../core/base/limits.ts';
import {
  abandonMembers,
  checkAbandonment,
  hostsOf,
  type Abandonment,
} from '../../core/admin/index.ts';
import {
  isRemote,
  localProvisioner,
  NO_PROVISIONER,
  type ReachedCluster,
} from '../../core/cluster/index.ts';

export default class MemberAbandon extends MemberCommand {
  static override summary = 'Go on without half of the members, which are lost for good.';
  static override description =
    'The other half has every acknowledged write, and stays the same cluster, with its clients, locks and archive. ' +
    'All survivors must run, and the lost nodes must have been silent for 30 s. ' +
    'Never run this on both sides of a partition: two clusters would then accept writes. ' +
    'If the outcome is unknown, repeat the command on the same side.';
  static override examples = [
    '<%= config.bin %> member abandon 1 2',
    '<%= config.bin %> member abandon 2 --yes',
  ];
  static override args = {
    nodes: string({
      description: 'the lost nodes: 2 or 1,2 or HOST',
      required: true,
      multiple: true,
      ignoreStdin: true,
    }),
  };
  static override flags = {
    yes: boolean({ description: 'do not ask: the nodes are lost, and stay off' }),
    timeout: durationFlag({
      description: 'how long the survivors may take to serve again',
      ...byDefault(ABANDON_TIMEOUT_MS),
    }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(MemberAbandon);
    const cluster = this.reachCluster(flags);
    const request = { named: await this.#named(cluster, args.nodes), timeoutMs: flags.timeout };
    const found = await this.step('asking the nodes', (onStep) =>
      checkAbandonment(cluster, { ...request, onStep }),
    );
    const hosts = hostsOf(cluster);
    const { interruption } = this;
    interruption.begin();
    try {
      if (found !== undefined) await this.#confirm(found, hosts, flags.yes);
      const report = await this.step('abandoning the members', async (onStep) => {
        const provisioner = isRemote(cluster) ? NO_PROVISIONER : localProvisioner(cluster, onStep);
        const { signal } = interruption;
        return await abandonMembers(cluster, provisioner, { ...request, onStep, signal });
      });
      const hasNetwork = cluster.network.isEnabled;
      renderAbandoned(this.output, report, { ...request, isRepeated: !found, hasNetwork, hosts });
    } finally {
      interruption.end();
    }
  }

  /** An id is not looked up, because a repeated command names nodes that the cluster has forgotten. */
  async #named(cluster: ReachedCluster, typed: readonly string[]): Promise<readonly number[]> {
    const words = typed.flatMap((argument) => argument.split(/[\s,]+/));
    if (!words.every((word) => /^\d{1,10}$/.test(word))) return await this.select(cluster, typed);
    return [...new Set(words.map(Number))].sort((a, b) => a - b);
  }

  async #confirm(
    abandonment: Abandonment,
    hosts: ReadonlyMap<number, string>,
    isConfirmed: boolean,
  ): Promise<void> {
    const { facts, warning } = describeAbandonment(abandonment, hosts);
    this.output.note(facts);
    if (isConfirmed) return;
    if (!canAsk(this.output)) {
      throw new OmnikvError('OMNIKV_USAGE', `nothing was changed. ${warning} Then say --yes`, {
        suggestions: [again({ yes: true }, { args: abandonment.lost.map(String) })],
      });
    }
    if (await ask(`${warning} Continue? [y/N] `, this.interruption.signal)) return;
    throw new OmnikvError('OMNIKV_INTERRUPTED', 'nothing was changed');
  }
}
