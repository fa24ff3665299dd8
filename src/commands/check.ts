import { string } from '@oclif/core/args';
import { BaseCommand } from '../cli/base/base-command.ts';
import { byDefault, durationFlag } from '../cli/base/flags.ts';
import { readHistory } from '../lab/cli/read-history.ts';
import { describeVerdict, verdictError, verdictToJson } from '../lab/cli/render-verdict.ts';

export default class Check extends BaseCommand {
  static override readonly effect = 'reads';
  static override summary = 'Check whether a recorded history is linearizable.';
  static override description =
    'Exit status: 0 VALID, 1 INVALID (with the smallest window of operations that has no order), ' +
    '2 UNDECIDED before the deadline. bench --record FILE writes a history; docs/internals/formats.md ' +
    'describes it, so histories from other tools can be checked too. - is standard input.';
  static override examples = [
    '<%= config.bin %> check history.ndjson',
    '<%= config.bin %> check history.ndjson --timeout 10m --json',
  ];
  static override args = {
    file: string({ description: 'the history', required: true, ignoreStdin: true }),
  };
  static override flags = {
    timeout: durationFlag({ description: 'how long to search', ...byDefault(60_000) }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Check);
    const { checkHistory } = await import('../lab/checker/index.ts');
    const { entries, isLastLineCut } = await readHistory(args.file);
    if (isLastLineCut) this.output.note('the last line is cut off and left out');
    // The search blocks the event loop, so Ctrl-C needs its default action to stop it.
    process.removeAllListeners('SIGINT');
    const deadlineMs = performance.now() + flags.timeout;
    const verdict = checkHistory(entries, {
      maxSteps: Number.MAX_SAFE_INTEGER,
      shouldStop: () => performance.now() > deadlineMs,
    });
    for (const line of describeVerdict(verdict, entries)) this.output.line(line);
    this.conclude(verdictToJson(verdict, entries), verdictError(verdict));
  }
}
