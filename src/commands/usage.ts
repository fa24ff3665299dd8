import { setTimeout as sleep } from 'node:timers/promises';
import { string } from '@oclif/core/args';
import { advice, omnikv } from '../core/base/advice/index.ts';
import { countFlag, databaseFlag, longTimeoutFlag } from '../cli/base/flags.ts';
import {
  describeType,
  keyToJson,
  keyToLine,
  withExchange,
} from '../features/redis/cli/database-reads.ts';
import { StoreCommand } from '../cli/operations/store-command.ts';
import { counted } from '../cli/terminal/counted.ts';
import { renderTable } from '../cli/terminal/output.ts';
import { runStep } from '../cli/terminal/progress.ts';
import { scanKey } from '../cli/terminal/render-value.ts';
import { bytesOfText } from '../core/base/codec/byte-string.ts';
import { formatBytes } from '../core/base/text.ts';
import { ALL_DATABASES } from '../features/redis/key-readers/index.ts';
import { KeySurvey, type PrefixUsage } from '../features/queues/survey/index.ts';
import { walkKeys, type MeasuredKey } from '../features/redis/key-readers/measure-keys.ts';

/** The leader serves only other clients for at least this long after each step. */
const PAUSE_MS = 2;
const PROGRESS_MS = 1_000;

export default class Usage extends StoreCommand {
  static override readonly effect = 'reads';
  static override summary = 'Sum keys and bytes by prefix, and name the largest keys.';
  static override description =
    'A prefix ends with a colon or a slash. The sizes are those that count under the quota. The ' +
    'keys are read in short steps while other clients work, so the sums are not an exact ' +
    'snapshot.';
  static override examples = [
    '<%= config.bin %> usage',
    '<%= config.bin %> usage bull: --db 0 --depth 1 --top 20',
  ];
  static override args = {
    prefix: string({ description: 'only keys with this prefix', ignoreStdin: true }),
  };
  static override flags = {
    db: databaseFlag('only this database'),
    depth: countFlag({
      command: 'usage',
      name: 'depth',
      description: 'levels of prefixes',
      typical: 2,
      max: 8,
    }),
    top: countFlag({
      command: 'usage',
      name: 'top',
      description: 'how many keys to list, and how many prefixes under each prefix',
      typical: 10,
      max: 100,
    }),
    timeout: longTimeoutFlag(),
  };

  protected override isLong = true;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Usage);
    const { prefix = '' } = args;
    const databases = flags.db === undefined ? ALL_DATABASES : [flags.db];
    const maxDepth = flags.depth + prefix.split(/[:/]/).length - 1;
    const survey = new KeySurvey(flags.top);
    await withExchange(await this.openClient(flags), flags, (exchange) =>
      this.#count(survey, walkKeys(exchange, databases, bytesOfText(prefix))),
    );
    const { keyCount, sizeBytes, largest } = survey;
    const prefixes = survey.rows(({ depth }) => depth < maxDepth);
    if (keyCount > 0) this.#print(prefixes, largest);
    this.output.line(totalOf(survey));
    if (prefixes.some(({ depth, hasUnlisted }) => hasUnlisted && depth < maxDepth))
      this.output.note(
        advice`only the largest prefixes are listed; to sum any one exactly: ${omnikv`usage PREFIX`}`,
      );
    this.output.success({ keyCount, sizeBytes, prefixes, largest: largest.map(keyToJson) });
  }

  async #count(survey: KeySurvey, steps: ReturnType<typeof walkKeys>): Promise<void> {
    await runStep(this.output, 'measuring the keys', async (tell) => {
      const timer = setInterval(() => tell(totalOf(survey)), PROGRESS_MS);
      try {
        for await (const keys of steps) {
          for (const key of keys) survey.add(key);
          await sleep(PAUSE_MS);
        }
      } finally {
        clearInterval(timer);
      }
    });
  }

  #print(prefixes: readonly PrefixUsage[], largest: readonly MeasuredKey[]): void {
    const sums = prefixes.map(({ db, prefix, depth, keyCount, sizeBytes, isLowerBound }) => {
      const mark = isLowerBound ? '≥ ' : '';
      const name = depth === 0 ? `database ${db}` : '  '.repeat(depth) + scanKey(prefix);
      return [mark + formatBytes(sizeBytes), mark + String(keyCount), name];
    });
    const keys = largest.map((key) => [
      formatBytes(key.sizeBytes),
      String(key.db),
      describeType(key),
      keyToLine(key),
    ]);
    sums.unshift(['SIZE', 'KEYS', 'PREFIX']);
    keys.unshift(['SIZE', 'DB', 'TYPE', 'LARGEST KEYS']);
    for (const table of [sums, keys]) this.output.line(`${renderTable(table).join('\n')}\n`);
  }
}

function totalOf({ keyCount, sizeBytes }: KeySurvey): string {
  return `${counted(keyCount, 'key')}, ${formatBytes(sizeBytes)}`;
}
