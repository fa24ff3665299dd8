import { boolean } from '@oclif/core/flags';
import { ClusterCommand } from '../cli/base/cluster-command.ts';
import { portFlag } from '../cli/base/flags.ts';
import { showDashboard } from '../lab/cli/show-dashboard.ts';
import { makePrivateIfNew } from '../core/files/index.ts';

export default class Dashboard extends ClusterCommand {
  static override summary = 'Show the queues, keys and nodes in a browser.';
  static override description =
    'Prints a local address and opens it. The address contains a secret token: anyone who has it can ' +
    'read and write keys, crash nodes and cut links. Ctrl-C stops the dashboard, but not the cluster. ' +
    'An open page reconnects when you run the command again.';
  static override examples = [
    '<%= config.bin %> dashboard',
    '<%= config.bin %> dashboard --port 16700 --no-open',
  ];
  static override flags = {
    port: portFlag({ description: 'port on 127.0.0.1 (default: the previous one, or any)' }),
    'read-only': boolean({ description: 'show the cluster and its keys, but allow no action' }),
    'no-open': boolean({ description: 'do not open a browser' }),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(Dashboard);
    const { output, interruption } = this;
    const cluster = this.reachCluster(flags);
    makePrivateIfNew();
    interruption.begin();
    try {
      const answer = await showDashboard({
        output,
        interruption,
        cluster,
        port: flags.port,
        opensBrowser: !flags['no-open'],
        root: this.config.root,
        isDemo: false,
        isReadOnly: flags['read-only'],
        exitNote: 'the cluster keeps running',
      });
      output.success(answer);
    } finally {
      interruption.end();
    }
  }
}
