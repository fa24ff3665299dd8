import { boolean } from '@oclif/core/flags';
import { ClusterCommand, nodesArgument } from '../cli/base/cluster-command.js';
import { indexFlag } from '../cli/base/flags.js';
import { LogTail } from '../cli/views/log-tail.js';
import {
  logLineToJson,
  logLineToText,
  parseLogLine,
  sortByTime,
  type LogLine,
} from '../cli/views/render-log-line.js';
import { loggerFileOf } from '../cli/base/node-config-file.js';
import { EXIT } from '../core/base/errors.js';

const DEFAULT_LINE_COUNT = 50;
const FOLLOW_MS = 200;
/** Indents a continuation line past the timestamp. */
const CONTINUED = ' '.repeat(13);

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
      offersCompanions: true,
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
    const { selectors, hasNodes, gateway, archiver } = this.chooseProcesses(args.nodes, flags);
    const tails: { readonly pid: LogLine['pid']; readonly tail: LogTail }[] = [];
    if (hasNodes) {
      const cluster = this.findCluster(flags);
      for (const pid of await this.selectNodes(cluster, { selectors, fallback: 'all' })) {
        tails.push({ pid, tail: new LogTail(await loggerFileOf(cluster, pid)) });
      }
    }
    if (gateway !== 'no') {
      const { layout } = this.findGatewayDirectory(flags);
      tails.push({ pid: 'redis', tail: new LogTail(layout.redisLogFile) });
    }
    if (archiver !== 'no') {
      const { layout } = this.findGatewayDirectory(flags);
      tails.push({ pid: 'backup', tail: new LogTail(layout.backupLogFile) });
    }
    const lineCount = flags.lines ?? DEFAULT_LINE_COUNT;
    this.#show(
      tails.flatMap(({ pid, tail }) =>
        tail.readLast(lineCount).map((text) => parseLogLine(pid, text)),
      ),
    );
    while (flags.follow) {
      await new Promise((resolve) => setTimeout(resolve, FOLLOW_MS));
      this.#show(
        tails.flatMap(({ pid, tail }) => tail.readNew().map((text) => parseLogLine(pid, text))),
      );
    }
  }

  #show(lines: readonly LogLine[]): void {
    for (const line of sortByTime(lines)) {
      this.output.prose(logLineToText(line), CONTINUED);
      this.output.streamItem(logLineToJson(line));
    }
  }
}
