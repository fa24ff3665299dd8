import { string as stringArgument } from '@oclif/core/args';
import { boolean, string } from '@oclif/core/flags';
import { durationFlag, indexFlag, timeoutFlag } from '../cli/base/flags.ts';
import { usageError } from '../cli/base/to-omnikv-error.ts';
import { StoreCommand } from '../cli/operations/store-command.ts';
import { printChanges, selectorOf } from '../cli/operations/print-changes.ts';
import { warnOfSkippedKeys } from '../features/transfer/cli/skipped-keys.ts';
import { EXIT } from '../core/base/errors.ts';

export default class Watch extends StoreCommand {
  static override readonly effect = 'reads';
  static override summary = 'Print changes of keys as they happen, one per line.';
  static override description =
    'A line has the log index, then put, delete or expire, the key, and the value of a put. The ' +
    'watch has no gaps and no repeats, and continues through crashes and elections. With --json ' +
    'each line is an object, whose "next" is the --since that continues after it.';
  static override examples = [
    '<%= config.bin %> watch config: --for 1s',
    '<%= config.bin %> watch --key leader --state --for 1s --json',
  ];
  static override args = {
    prefix: stringArgument({ description: 'only keys that begin with this', ignoreStdin: true }),
  };
  static override flags = {
    key: string({ description: 'only this key', helpValue: 'KEY' }),
    since: indexFlag({ description: 'start at this log index, instead of now' }),
    state: boolean({ description: 'print the current keys first, between "reset" and "synced"' }),
    for: durationFlag({ description: 'stop after this time, instead of at Ctrl-C' }),
    count: indexFlag({ description: 'stop after this many changes' }),
    timeout: timeoutFlag(),
  };

  protected override interrupt(): void {
    this.output.endLine();
    process.exit(EXIT.interrupted);
  }

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Watch);
    const selector = selectorOf(args.prefix, flags.key);
    if (flags.count === 0) throw usageError('watch', '--count is at least 1');
    const client = await this.openClient(flags);
    try {
      // A watch waits through any outage, but a cluster that is down from the start is an error.
      const { appliedIdx } = await this.step('watch: waiting for the cluster', () =>
        client.send({ kind: 'getMany', keys: [], consistency: 'linearizable', omitsValues: true }),
      );
      const since = flags.since ?? (flags.state ? undefined : appliedIdx);
      const { key } = flags;
      const range =
        key === undefined ? { prefix: args.prefix ?? '' } : { prefix: key, to: `${key}\0` };
      await warnOfSkippedKeys(this.output, client, 'watch', range);
      if (this.output.isTerminal && !flags.state) this.output.note(`watching from index ${since}`);
      await printChanges(
        this.output,
        client,
        { selector, since, isFromState: flags.state },
        { durationMs: flags.for, count: flags.count },
      );
    } finally {
      client.close();
    }
  }
}
