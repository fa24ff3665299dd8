import { resolve } from 'node:path';

import { string as argument } from '@oclif/core/args';
import { boolean, string } from '@oclif/core/flags';
import { BaseCommand } from '../cli/base/base-command.ts';
import { guardNewCluster, placeNewCluster, warnOfCluster } from '../cli/base/publish-guard.ts';
import { checkDirectoryFlag, namedDirectory } from '../cli/base/cluster-command.ts';
import { byDefault, durationFlag } from '../cli/base/flags.ts';
import { networkFlags } from '../features/hosts/cli/network-flags.ts';
import { networkOf } from '../features/hosts/cli/new-network.ts';
import { newPlacementOf, placementFlags } from '../cli/base/placement-flags.ts';
import { usageError } from '../cli/base/to-omnikv-error.ts';
import { clusterModeFlag } from '../features/redis/cli/gateway-flags.ts';
import { readFlagText } from '../cli/operations/read-input.ts';
import { planGateway, setUpGateway, wantedPortOf } from '../features/redis/cli/gateway-port.ts';
import { renderJoin } from '../features/hosts/cli/render-access.ts';
import type { Output } from '../cli/terminal/output.ts';
import { formatEndpoint } from '../core/base/endpoint.ts';
import { printable } from '../core/base/text.ts';
import type { NetworkConfig } from '../core/config/network-config.ts';
import { joinCluster, type JoinReport } from '../features/hosts/cluster/join-cluster.ts';
import { loopbackWarning } from '../features/hosts/cluster/loopback-name.ts';
import { DEFAULT_JOIN_TIMEOUT_MS } from '../core/base/limits.ts';
import { isOptionalValue } from '../cli/base/invocation.ts';
import { installedUnitAudience } from '../core/base/platform/supervisor.ts';
import { CLUSTER_FEATURES } from '../features/cluster.ts';
import { placeAt } from '../core/cluster/directory/find-cluster.ts';

export default class Join extends BaseCommand {
  static override summary = 'Redeem an invitation on this host.';
  static override description =
    'Creates a node, or the credentials of a client, in this directory or in --dir. A node needs --listen, ' +
    'and votes once omnikv start has returned. If the command is interrupted, run it again. ' +
    "On an application's host, --redis also starts a gateway, whose URL survives the loss of any node. " +
    'After a restore, --force --redis joins again and keeps its port and password.';
  static override examples = [
    '<%= config.bin %> join INVITATION --listen 0.0.0.0:16664 --advertise db2 --dir db',
    '<%= config.bin %> join --token-file invitation.txt --dir shop',
  ];
  static override args = {
    invitation: argument({ description: 'what omnikv invite printed', ignoreStdin: true }),
  };
  static override flags = {
    ...networkFlags('where the new node accepts TLS connections'),
    ...placementFlags(),
    'token-file': string({
      description: 'read the invitation from this file or from -, so that ps does not show it',
      helpValue: 'FILE',
    }),
    redis: string({
      helpValue: '[PORT|HOST:PORT]',
      description: 'serve Redis clients here (the previous address, or else 127.0.0.1:6379)',
    }),
    'cluster-mode': clusterModeFlag([]),
    start: boolean({
      description: "start a client's gateway; --no-start leaves that to systemd",
      default: true,
      allowNo: true,
    }),
    force: boolean({ description: 'move the files of a stopped cluster in this directory aside' }),
    timeout: durationFlag({
      description: 'how long to retry while the cluster does not answer',
      ...byDefault(DEFAULT_JOIN_TIMEOUT_MS),
    }),
  };

  async run(): Promise<void> {
    // oclif has no flags whose value is optional. Unlike an address, an invitation contains a slash.
    const argv = this.argv.filter((word, at) => {
      return word !== '--redis' || isOptionalValue(this.argv[at + 1]);
    });
    const hasBareRedis = argv.length < this.argv.length;
    const { args, flags } = await this.parse(Join, argv);
    checkDirectoryFlag(flags);
    const network = networkOf(flags);
    const placement = newPlacementOf(flags);
    if (network === undefined && (placement.zone ?? placement.leaderPriority) !== undefined) {
      throw usageError('join', 'only a node has a zone and a priority, and a node needs --listen');
    }
    const invitation = await invitationOf(args.invitation, flags['token-file']);
    const [named, kind] = [
      namedDirectory(flags),
      network === undefined ? 'client' : 'host',
    ] as const;
    const directory = await placeNewCluster(named, kind);
    this.output.findSupervised = () => installedUnitAudience(directory);
    const hasRedis = hasBareRedis || flags.redis !== undefined;
    if (!hasRedis && flags['cluster-mode'])
      throw usageError('join', '--cluster-mode needs --redis');
    const host = { isNode: network !== undefined, mayStart: flags.start };
    await guardNewCluster(directory, kind, named);
    const plan = hasRedis
      ? await planGateway(placeAt(directory, CLUSTER_FEATURES), wantedPortOf(flags), host)
      : undefined;
    const report = await this.step('redeeming the invitation', (onStep) => {
      return joinCluster({
        features: CLUSTER_FEATURES,
        directory,
        invitation,
        network,
        placement,
        replacesExisting: flags.force,
        timeoutMs: flags.timeout,
        onStep,
      });
    });
    const warning = network && (await loopbackWarning(network));
    if (warning !== undefined) this.output.note(warning);
    if (network !== undefined) warnOfTakenAddress(this.output, report, network);
    const joined = renderJoin(this.output, report);
    await warnOfCluster(this.output, report.directory);
    this.output.success({
      ...joined,
      ...(await setUpGateway(this.output, report, plan, CLUSTER_FEATURES)),
    });
  }
}

/** This is no error, because the operator may be about to remove a lost member that had the address. */
function warnOfTakenAddress(
  output: Output,
  { offer, pid, seeds, directory }: JoinReport,
  network: NetworkConfig,
): void {
  const address = formatEndpoint(network.advertise);
  if (offer.role !== 'node' || offer.replaces !== undefined || !seeds.includes(address)) return;
  const file = resolve(directory, 'config', `node${pid}.toml`);
  output.note(
    `another member already has the address ${address}; unless that one is gone, change this node's address in ${printable(file)} before you start it`,
  );
}

async function invitationOf(given: string | undefined, file: string | undefined): Promise<string> {
  if (file === undefined && given !== undefined) return given;
  if (file === undefined || given !== undefined) {
    throw usageError('join', 'give either INVITATION or --token-file');
  }
  // The file may hold the whole command that invite printed.
  const text = await readFlagText(file, '--token-file');
  return /^\s*omnikv join '?([^\s']+)/.exec(text)?.[1] ?? text;
}
