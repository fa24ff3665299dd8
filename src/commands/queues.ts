import { setTimeout as sleep } from 'node:timers/promises';
import { string } from '@oclif/core/args';
import { boolean } from '@oclif/core/flags';
import { countFlag, databaseFlag, longTimeoutFlag } from '../cli/base/flags.ts';
import { withExchange } from '../features/redis/cli/database-reads.ts';
import { StoreCommand } from '../cli/operations/store-command.ts';
import { runStep } from '../cli/terminal/progress.ts';
import {
  queuesToJson,
  renderQueues,
  type QueueReport,
} from '../features/queues/cli/queue-report.ts';
import { bytesOfText } from '../core/base/codec/byte-string.ts';
import { ALL_DATABASES } from '../features/redis/key-readers/index.ts';
import { QueueFinder } from '../features/queues/survey/index.ts';

/** The leader serves only other clients for at least this long after each step. */
const PAUSE_MS = 2;
/** The time between the first and the last reading. */
const TREND_MS = 1_000;

export default class Queues extends StoreCommand {
  static override readonly effect = 'reads';
  static override summary = 'List the job queues, those that need attention first.';
  static override description =
    'The queues of BullMQ, Bull, Celery, Sidekiq, RQ and Laravel are recognised by what the library ' +
    'has written. Those with stalled jobs come first, and the others are ranked by the jobs that wait, ' +
    'are overdue or have failed in the last minute. The most common cause of the latest failures ' +
    'follows the table. A stream shows the lag of its consumer groups. Any other list is ' +
    'marked as unrecognised, and shows its length. A trend appears only if a count moves clearly throughout one second. A ' +
    'restricted credential sees only its own queues.';
  static override examples = [
    '<%= config.bin %> queues',
    '<%= config.bin %> queues jobs: --db 0 --top 50',
  ];
  static override args = {
    prefix: string({
      description: 'only keys with this prefix, or else the queues with this name',
      ignoreStdin: true,
    }),
  };
  static override flags = {
    db: databaseFlag('only this database'),
    top: countFlag({
      command: 'queues',
      name: 'top',
      description: 'how many queues to list',
      typical: 20,
      max: 500,
    }),
    all: boolean({ description: "also show a library's bookkeeping, such as its events" }),
    timeout: longTimeoutFlag(),
  };

  protected override isLong = true;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Queues);
    const options = {
      databases: flags.db === undefined ? ALL_DATABASES : [flags.db],
      prefix: bytesOfText(args.prefix ?? ''),
      nowMs: () => Date.now(),
    };
    const report = await withExchange(await this.openClient(flags), flags, (exchange) =>
      runStep(this.output, 'looking for queues', async () => {
        const byPrefix = await observe(new QueueFinder(exchange, options), flags.top);
        if (byPrefix.queueCount > 0 || options.prefix === '') return byPrefix;
        const byName = { ...options, prefix: '', name: options.prefix };
        return await observe(new QueueFinder(exchange, byName), flags.top);
      }),
    );
    for (const line of renderQueues(report, flags.all)) this.output.line(line);
    const { queues, queueCount, skippedKeyCount } = report;
    if (queueCount > queues.length)
      this.output.note(`${queues.length} of ${queueCount} queues are listed; --top N lists more`);
    if (skippedKeyCount > 0)
      this.output.note(
        `${skippedKeyCount} keys were skipped, because longer ones have similar names; give a prefix to narrow the search`,
      );
    this.output.success(queuesToJson(report));
  }
}

async function observe(finder: QueueFinder, count: number): Promise<QueueReport> {
  while (!(await finder.step())) await sleep(PAUSE_MS);
  const { queues: earlier } = await finder.read(count);
  const startMs = performance.now();
  const readLater = async () => {
    if (earlier.length > 0) await sleep(TREND_MS / 2);
    return await finder.read(count);
  };
  const { queues: halfway } = await readLater();
  return { ...(await readLater()), earlier, halfway, durationMs: performance.now() - startMs };
}
