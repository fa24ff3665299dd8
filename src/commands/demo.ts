import { boolean } from '@oclif/core/flags';
import { BaseCommand } from '../cli/base/base-command.ts';
import { portFlag } from '../cli/base/flags.ts';
import type { JsonObject } from '../cli/terminal/output.ts';
import { showDashboard } from '../lab/cli/show-dashboard.ts';
import { openCluster } from '../core/cluster/index.ts';
import { CLUSTER_FEATURES } from '../features/cluster.ts';

const NODE_COUNT = 5;

export default class Demo extends BaseCommand {
  static override summary = 'Take a guided tour of failures on a temporary cluster.';
  static override description =
    'Starts five nodes in a temporary directory, and opens the dashboard with a four-step tour. ' +
    'Ctrl-C stops the nodes and removes the directory.';
  static override examples = [
    '<%= config.bin %> demo',
    '<%= config.bin %> demo --port 16701 --no-open',
  ];
  static override flags = {
    port: portFlag({ description: 'port on 127.0.0.1 (default: any free port)' }),
    'no-open': boolean({ description: 'do not open a browser' }),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(Demo);
    const { output, interruption } = this;
    // A test cluster removes its nodes and files even if this process is killed.
    const { startCluster } = await import('../lab/testing/index.ts');
    interruption.begin();
    const start = async () => await startCluster({ nodes: NODE_COUNT });
    const lab = await this.step(`starting ${NODE_COUNT} nodes`, start);
    let answer: JsonObject;
    try {
      answer = await showDashboard({
        output,
        interruption,
        port: flags.port,
        opensBrowser: !flags['no-open'],
        cluster: openCluster({ features: CLUSTER_FEATURES, directory: lab.dir }),
        root: this.config.root,
        isDemo: true,
        exitNote: 'the demo cluster is then removed',
      });
    } finally {
      await lab.close();
      interruption.end();
    }
    output.success(answer);
  }
}
