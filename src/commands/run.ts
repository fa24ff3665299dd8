import { integer } from '@oclif/core/args';
import { string } from '@oclif/core/flags';
import { ClusterCommand } from '../cli/base/cluster-command.js';
import { removeGroupAccess, runHere } from '../core/cluster/index.js';
import { requireHttpAddress } from '../core/config/http-address.js';
import { EXIT } from '../core/errors.js';
import { MAX_PID } from '../core/limits.js';

export default class Run extends ClusterCommand {
  static override summary = 'Run one node in the foreground, under systemd or in a container.';
  static override description =
    'This process is the node. It logs to standard error as well as to its log file, and tells systemd when it ' +
    'is ready. SIGTERM and Ctrl-C hand over the leadership and exit with 0.';
  static override examples = [
    '<%= config.bin %> run 1',
    '<%= config.bin %> run 2 --http 127.0.0.1:16680',
  ];
  static override args = {
    node: integer({
      description: 'which node (the only one in the directory)',
      min: 1,
      max: MAX_PID,
      ignoreStdin: true,
    }),
  };
  static override flags = {
    http: string({
      description: 'serve /metrics, /livez and /readyz here, instead of at listen under [http]',
      helpValue: 'HOST:PORT',
    }),
  };

  async run(): Promise<void> {
    // These listeners apply until the node starts. It is safe to exit at any moment before that.
    process.on('SIGTERM', () => this.interrupt());
    process.on('SIGHUP', () => undefined);
    const { args, flags } = await this.parse(Run);
    if (flags.http !== undefined) requireHttpAddress(flags.http);
    const cluster = this.findCluster(flags);
    const count = removeGroupAccess(cluster.layout.directory);
    if (count > 0) this.output.note(`removed the group's access to ${count} files and directories`);
    const words = flags.http === undefined ? [] : [`--http=${flags.http}`];
    await runHere(cluster, { pid: args.node, words });
  }

  protected override interrupt(): void {
    process.exit(EXIT.done);
  }
}
