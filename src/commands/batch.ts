import { string } from '@oclif/core/args';
import { advice, omnikv } from '../core/base/advice/index.ts';
import { BatchCommand, batchFlags } from '../features/transfer/cli/batch-command.ts';
import { Input } from '../core/files/index.ts';

export default class Batch extends BatchCommand {
  static override summary = 'Run many operations, one per line, with results in JSON.';
  static override description =
    "Each line is an operation in the syntax of its command (put key 5, put greeting 'hello world', " +
    'get key, del a b, incr counter 2, cas key 5 6, scan user: --limit 10, ' +
    "transaction 'decr a; incr b'), or a JSON object " +
    '({"op":"put","key":"a","value":5}). # begins a comment. Operations on different keys run ' +
    'concurrently, and operations on one key run in line order; scan and quota wait for all earlier lines. Results ' +
    'come in the order of the lines.';
  static override examples = [
    '<%= config.bin %> batch operations.txt',
    "printf 'put a 1\\nincr a\\nget a\\n' | <%= config.bin %> batch",
    '<%= config.bin %> batch operations.ndjson --concurrency 256 --json',
  ];
  static override args = {
    file: string({ description: 'a file, or - for standard input (-)', ignoreStdin: true }),
  };
  static override flags = batchFlags('batch');

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Batch);
    const path = args.file ?? '-';
    this.reachCluster(flags);
    const input = new Input(
      path,
      advice`name a file, or - for standard input: ${omnikv`batch FILE`}`,
    );
    if (path === '-') this.askTerminalFor('operations, one per line');
    await this.runBatch(flags, input).finally(() => input.close());
  }
}
