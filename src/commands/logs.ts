import { setTimeout as sleep } from 'node:timers/promises';
import { boolean } from '@oclif/core/flags';
import { ClusterCommand, nodesArgument } from '../cli/base/cluster-command.ts';
import { companionsOf, describeCompanions, chooseProcesses } from '../cli/extension/companions.ts';
import { indexFlag } from '../cli/base/flags.ts';
import { ProcessLog } from '../cli/views/process-log.ts';
import {
  logLineToJson,
  logLineToText,
  sortByTime,
  type LogLine,
} from '../cli/views/render-log-line.ts';
import { loggerFileOf } from '../cli/base/node-config-file.ts';
import { EXIT } from '../core/base/errors.ts';
import { COMMAND_FEATURES } from '../features/commands.ts';

const DEFAULT_LINE_COUNT = 50;
const FOLLOW_MS = 200;
/** Indents a continuation line past the timestamp. */
const CONTINUED = ' '.repeat(13);

const COMPANIONS = companionsOf(COMMAND_FEATURES);

export default class Logs extends ClusterCommand {
  static override readonly effect = 'reads';
  static override summary = "Show the end of the nodes' logs.";
  static override description = 'Lines of several nodes are put in order of their time (UTC).';
  static override examples = [
    '<%= config.bin %> logs 2',
    '<%= config.bin %> logs leader -n 5 --json',
  ];
  static override args = {
    nodes: nodesArgument({
      isRequired: false,
      meaning: 'which nodes (all)',
      others: describeCompanions(COMPANIONS),
    }),
  };
  static override flags = {
    follow: boolean({ char: 'f', description: 'show new lines until Ctrl-C' }),
    lines: indexFlag({ char: 'n', description: 'how many lines of each node (50)' }),
  };

  /** Ctrl-C is the normal way to stop -f, so the exit status is 0. */
  protected override interrupt(): void {
    this.output.endLine();
    process.exit(EXIT.done);
  }

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Logs);
    const context = this.contextOf(flags);
    const { selectors, hasNodes, of: choiceOf } = chooseProcesses(COMPANIONS, context, args.nodes);
    const logs: ProcessLog[] = [];
    if (hasNodes) {
      const cluster = this.findCluster(flags);
      for (const pid of await this.selectNodes(cluster, { selectors, fallback: 'all' })) {
        logs.push(new ProcessLog(pid, await loggerFileOf(cluster, pid)));
      }
    }
    if (choiceOf('redis') !== 'no') {
      const { layout } = context.findDirectory();
      logs.push(new ProcessLog('redis', layout.redisLogFile));
    }
    if (choiceOf('backup') !== 'no') {
      const { layout } = context.findDirectory();
      logs.push(new ProcessLog('backup', layout.backupLogFile));
    }
    const lineCount = flags.lines ?? DEFAULT_LINE_COUNT;
    this.#show(logs.flatMap((log) => log.readLast(lineCount)));
    while (flags.follow) {
      await sleep(FOLLOW_MS);
      this.#show(logs.flatMap((log) => log.readNew()));
    }
  }

  #show(lines: readonly LogLine[]): void {
    for (const line of sortByTime(lines)) {
      this.output.prose(logLineToText(line), CONTINUED);
      this.output.streamItem(logLineToJson(line));
    }
  }
}
