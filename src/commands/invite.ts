import { string as argument } from '@oclif/core/args';
import { string } from '@oclif/core/flags';
import { byDefault, durationFlag, timeoutFlag } from '../cli/base/flags.ts';
import { prefixFlag, prefixLimitOf } from '../features/hosts/cli/prefix-flag.ts';
import type { Output } from '../cli/terminal/output.ts';
import { usageError } from '../cli/base/to-omnikv-error.ts';
import { StoreCommand } from '../cli/operations/store-command.ts';
import type { DirectoryFlags } from '../cli/base/cluster-command.ts';
import { addressBookOf, type ReachedCluster } from '../core/cluster/index.ts';
import { renderInvitation } from '../features/hosts/cli/render-access.ts';
import { warnIfRetiringEnds } from '../features/hosts/cli/render-retiring.ts';
import { readRetiring } from '../features/hosts/admin/retiring.ts';
import { createInvitation } from '../features/hosts/admin/access.ts';
import { describeReplacedHost } from '../features/hosts/admin/replaced-host.ts';
import { hostsOf } from '../core/admin/index.ts';
import { CLIENT_ROLES } from '../core/base/identity.ts';
import type { Offer } from '../core/store/kv/model/access.ts';
import { DEFAULT_INVITATION_MS, MAX_PID } from '../core/base/limits.ts';
import { makePrivateIfNew } from '../core/files/index.ts';

export default class Invite extends StoreCommand {
  static override summary = 'Invite a node or a client on another host.';
  static override description =
    'Prints the omnikv join command to run there. The invitation is a secret, and works once. A reader ' +
    'reads and watches; a writer also writes and takes locks; an admin may do everything.';
  static override examples = [
    '<%= config.bin %> invite node',
    '<%= config.bin %> invite writer shop --prefix shop/',
  ];
  static override args = {
    role: argument({
      description: 'what the other host becomes',
      options: ['node', 'reader', 'writer', 'admin'],
      required: true,
      ignoreStdin: true,
    }),
    name: argument({
      description: 'the name of a client, by which it is revoked',
      ignoreStdin: true,
    }),
  };
  static override flags = {
    prefix: prefixFlag('allow a reader or writer only keys and locks that start with this'),
    replace: string({
      description: 'the id or host of the member that leaves when the new node enters',
      helpValue: 'NODE',
    }),
    for: durationFlag({
      description: 'how long the invitation can be redeemed',
      ...byDefault(DEFAULT_INVITATION_MS),
    }),
    timeout: timeoutFlag(),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Invite);
    makePrivateIfNew();
    const { replace, ...replaced } = await this.#replaced(flags);
    const offer = offerOf(args, { ...flags, replace }, this.output);
    const created = await this.withClient(flags, async (client) => {
      if (replace !== undefined)
        warnIfRetiringEnds(this.output, await readRetiring(client), [replace]);
      return await createInvitation(client, { offer, validForMs: flags.for });
    });
    renderInvitation(this.output, offer, created, replaced);
  }

  async #replaced(flags: DirectoryFlags & { readonly replace: string | undefined }) {
    if (flags.replace === undefined)
      return { replace: undefined, hosts: new Map<number, string>() };
    const cluster = this.reachCluster(flags);
    const replace = await this.nodeId(cluster, flags.replace, { isFresh: true });
    return { replace, hosts: hostsOf(cluster), ...(await describeReplacedHost(cluster, replace)) };
  }

  /** Only the leader creates an invitation, and no node relays that request. */
  protected override reachCluster(flags: DirectoryFlags): ReachedCluster {
    const cluster = super.reachCluster(flags);
    addressBookOf(cluster).allowForwarders('anyNode');
    return cluster;
  }
}

function offerOf(
  args: { readonly role: string; readonly name: string | undefined },
  {
    prefix,
    replace,
  }: { readonly prefix: readonly string[] | undefined; readonly replace: number | undefined },
  output: Output,
): Offer {
  const { name } = args;
  const role = CLIENT_ROLES.find((each) => each === args.role);
  if (role === undefined) {
    if (name !== undefined)
      throw usageError('invite', 'a node has no name; the cluster gives it an id');
    if (prefix !== undefined) throw usageError('invite', '--prefix is for a reader or a writer');
    if (replace === 0 || (replace ?? 0) > MAX_PID) {
      throw usageError('invite', `--replace ${replace} is not the id of a node`);
    }
    return { role: 'node', replaces: replace };
  }
  if (name === undefined)
    throw usageError('invite', `a client needs a name: omnikv invite ${role} NAME`);
  if (replace !== undefined) throw usageError('invite', '--replace is for a node');
  return { role, name, ...prefixLimitOf('invite', prefix, output) };
}
