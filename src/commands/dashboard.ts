import { boolean } from '@oclif/core/flags';
import { ClusterCommand } from '../cli/base/cluster-command.js';
import { portFlag } from '../cli/base/flags.js';
import { showDashboard } from '../cli/show-dashboard.js';

export default class Dashboard extends ClusterCommand {
  static override summary = 'Show the cluster in a browser, and break it there by hand.';
  static override description =
    'Prints an address of this machine, and opens it. Whoever has the address can crash nodes, cut links and ' +
    'write keys, as the commands do, and nobody else can. Ctrl-C ends it; the cluster goes on, and an open ' +
    'page comes back when the dashboard runs again.';
  static override examples = [
    '<%= config.bin %> dashboard',
    '<%= config.bin %> dashboard --port 16700 --no-open',
  ];
  static override flags = {
    port: portFlag({ description: 'the port of 127.0.0.1; else that of the last time, or any' }),
    'no-open': boolean({ description: 'open no browser' }),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(Dashboard);
    const { output, interruption } = this;
    const cluster = this.findCluster(flags);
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
        exitNote: 'the cluster keeps running',
      });
      output.success(answer);
    } finally {
      interruption.end();
    }
  }
}
