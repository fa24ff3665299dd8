import { string } from '@oclif/core/args';
import { omnikv } from '../core/base/advice/index.ts';
import { ClusterCommand } from '../cli/base/cluster-command.ts';
import { timeoutFlag } from '../cli/base/flags.ts';
import { OmnikvError } from '../core/base/errors.ts';
import { printable } from '../core/base/text.ts';

export default class Metrics extends ClusterCommand {
  static override readonly effect = 'reads';
  static override summary = 'Print the metrics of one node in the Prometheus text format.';
  static override description =
    'The command uses the ordinary connection, so the node needs no HTTP port.';
  static override examples = ['<%= config.bin %> metrics', '<%= config.bin %> metrics 2'];
  static override args = {
    node: string({
      description: 'which node: 2, HOST or leader (the only node on this host, or else the leader)',
      ignoreStdin: true,
    }),
  };
  static override flags = { timeout: timeoutFlag() };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Metrics);
    const cluster = this.reachCluster(flags);
    const selectors = [args.node ?? 'leader'];
    const [node, ...others] =
      args.node === undefined && cluster.pids.length === 1
        ? cluster.pids
        : await this.selectNodes(cluster, { selectors, fallback: 'all', scope: 'cluster' });
    if (node === undefined || others.length > 0) {
      const message = `metrics shows one node, and ${JSON.stringify(args.node)} does not name exactly one`;
      throw new OmnikvError('OMNIKV_USAGE', message, { suggestions: [omnikv`metrics 2`] });
    }
    const client = await cluster.connect();
    try {
      const { text } = await client.send({ kind: 'metrics' }, { node, deadlineMs: flags.timeout });
      // The text contains what gateways have reported, which must not control the terminal.
      for (const line of printable(text).trimEnd().split('\n')) this.output.line(line);
      this.output.success({ node, text });
    } finally {
      client.close();
    }
  }
}
