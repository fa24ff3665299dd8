import { boolean } from '@oclif/core/flags';
import { advice, elsewhere, omnikv } from '../../core/base/advice/index.ts';
import { rotationTimeoutFlag } from '../../features/hosts/cli/authority-command.ts';
import { StoreCommand } from '../../cli/operations/store-command.ts';
import { formatEndpoint } from '../../core/base/endpoint.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import { connectToCluster, isRemote, type RemoteCluster } from '../../core/cluster/index.ts';
import {
  fetchRenewedFile,
  renewCredentials,
} from '../../features/hosts/renewal/renew-credentials.ts';
import { findSuccessor, moveToSuccessor } from '../../features/hosts/renewal/find-successor.ts';
import { reachesQuorum } from '../../features/hosts/cluster/with-credential.ts';

export default class AuthorityRenew extends StoreCommand {
  static override summary = "Renew a client's certificate after a rotation or restore.";
  static override description =
    "Run this command in a client's directory or with --url, once for each copy of the " +
    'credentials. Any role may run it. The client keeps its key and rights, and running programs ' +
    'read the renewed file at their next connection. After authority finish, the command removes ' +
    'the old authority from the file. After restore --keep-clients, it moves the client to the ' +
    'restored cluster, unless the old cluster still has a quorum. After a move, restart the ' +
    "client's programs.";
  static override examples = [
    '<%= config.bin %> authority renew',
    '<%= config.bin %> authority renew --print',
  ];
  static override flags = {
    print: boolean({
      description: 'write the new file, with its private key, to standard output instead',
      exclusive: ['json'],
    }),
    timeout: rotationTimeoutFlag(),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(AuthorityRenew);
    const cluster = this.reachCluster(flags);
    if (!isRemote(cluster)) {
      const message = "this is a node's directory, and nodes renew their certificates themselves";
      throw new OmnikvError('OMNIKV_USAGE', message, {
        suggestions: [
          advice`In a client's directory, or with --url: ${elsewhere(omnikv`authority renew`)}`,
        ],
      });
    }
    if (await this.#follow(cluster, flags.print)) return;
    // An ordinary request finds the current members, and explains a rejected certificate.
    await this.withClient(flags, (client) => client.send({ kind: 'renewalStatus' }));
    const options = { timeoutMs: flags.timeout };
    if (flags.print) {
      const { content } = await this.step('renewing', (onStep) =>
        fetchRenewedFile(cluster, { ...options, onStep }),
      );
      for (const line of content.trimEnd().split('\n')) this.output.line(line);
      this.output.note('the credential counts as renewed once a client has used this file');
      return;
    }
    const file = cluster.credentialsPath;
    const report = await this.step('renewing', (onStep) =>
      renewCredentials(cluster, { ...options, onStep }),
    );
    const { outcome, isRotating } = report;
    if (outcome === 'renewed') this.output.line(`${file} has a certificate of the new authority`);
    else if (outcome === 'trustUpdated')
      this.output.line(`${file} trusts only the cluster's authorities`);
    else this.output.line(`${file} is up to date${isRotating ? '' : ', and no rotation is open'}`);
    this.output.success({ outcome, isRotating, file });
  }

  /** Returns false if the client's own cluster serves, or if no restored one answers in its place. */
  async #follow(cluster: RemoteCluster, isPrinted: boolean): Promise<boolean> {
    const client = await connectToCluster(cluster);
    if (await reachesQuorum(client).finally(() => client.close())) return false;
    const successor = await this.step('looking for a restored cluster', () =>
      findSuccessor(cluster),
    );
    if (successor === undefined) return false;
    const { clusterId, address, content } = successor;
    const file = cluster.credentialsPath;
    if (isPrinted) {
      for (const line of content.trimEnd().split('\n')) this.output.line(line);
      if (cluster.layout !== undefined)
        this.output.note(`also set cluster_id = "${clusterId}" in ${cluster.layout.clusterFile}`);
    } else {
      moveToSuccessor(cluster, successor);
      this.output.line(`${file} has a certificate of the restored cluster ${clusterId}`);
      this.output.success({ outcome: 'followed', clusterId, file });
    }
    if (cluster.url !== undefined && !cluster.seeds.map(formatEndpoint).includes(address))
      this.output.warn(`the restored cluster answers at ${address}; add that address to the URL`);
    this.output.note('restart the programs that use this file, except gateways and archivers');
    return true;
  }
}
