import { resolve } from 'node:path';

import { string } from '@oclif/core/args';
import { ClusterCommand } from '../cli/base/cluster-command.js';
import { counted } from '../cli/terminal/counted.js';
import { snapshotTimeoutFlag } from '../cli/base/flags.js';
import { usageError } from '../cli/base/to-omnikv-error.js';
import { takeBackup } from '../core/backup/index.js';
import { isStandardOutput } from '../core/files/index.js';
import { workingDirectory } from '../core/platform/surroundings.js';

export default class Backup extends ClusterCommand {
  static override summary = 'Save all data in one file while the cluster is running.';
  static override description =
    'The file holds one consistent state, with every write that was acknowledged before the command ' +
    'began. It is verified before it gets its final name, and never replaces another file. A name that ends in .gz is compressed.';
  static override examples = [
    '<%= config.bin %> backup today.omnikv',
    '<%= config.bin %> backup "$(date +%F).omnikv"',
    '<%= config.bin %> backup - | gzip > today.omnikv.gz',
  ];
  static override args = {
    file: string({
      description: 'the file to write; - is standard output',
      required: true,
      ignoreStdin: true,
    }),
  };
  static override flags = { timeout: snapshotTimeoutFlag() };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Backup);
    if (args.file === '') throw usageError('backup', 'FILE is empty: it names the file to write');
    const isPiped = isStandardOutput(args.file);
    if (isPiped && this.output.isJson) {
      throw usageError('backup', 'the backup and --json cannot both use standard output');
    }
    const cluster = this.reachCluster(flags);
    const file = isPiped ? args.file : resolve(workingDirectory(), args.file);
    const { interruption } = this;
    interruption.begin();
    const report = await this.step('taking a backup', async () => {
      return await takeBackup(cluster, {
        file,
        timeoutMs: flags.timeout,
        signal: interruption.signal,
        note: (text) => this.output.note(text),
      });
    }).finally(() => interruption.end());
    const { sizeBytes } = report;
    const size =
      sizeBytes < 1e6 ? `${Math.ceil(sizeBytes / 1e3)} kB` : `${(sizeBytes / 1e6).toFixed(1)} MB`;
    const summary = `${counted(report.keyCount, 'key')}, ${size}`;
    if (isPiped) this.output.note(summary);
    else
      this.output.line(
        `${args.file}: ${summary}${file.endsWith('.gz') ? ' before compression' : ''}`,
      );
    this.output.success({ ...report });
  }
}
