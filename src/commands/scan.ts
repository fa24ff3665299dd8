import { advice, omnikv, type Advice } from '../core/base/advice/index.ts';
import { databaseFlag, longTimeoutFlag, nullFlag } from '../cli/base/flags.ts';
import { quoteForMessage } from '../cli/terminal/output.ts';
import { itemToJson, scanKey, scanLine } from '../cli/terminal/render-value.ts';
import { scanPages } from '../core/client/index.ts';
import type { ScanRequest } from '../cli/syntax/verb.ts';
import { VerbCommand, argsOf, flagsOf, readCommand } from '../cli/operations/verb-command.ts';
import { SCAN } from '../cli/verbs/scan.ts';
import { ScanCheck } from '../features/transfer/cli/skipped-keys.ts';
import { zeroTerminated } from '../cli/operations/line-reader.ts';

export default class Scan extends VerbCommand {
  static override readonly effect = 'reads';
  static override summary = 'List keys and values in key order, one per line.';
  static override description =
    'Key and value are separated by a tab; text is quoted as in JSON. A long scan is read page by ' +
    'page, and each page is one read. --null gives each key exactly, for del --stdin --null, xargs ' +
    '-0 and the like; a zero byte within a key is written as the bytes C0 80. Without --db, ' +
    'only native keys are listed. If the range has other keys in database 0, such as Redis hashes, ' +
    'the scan then fails with OMNIKV_KEYS_SKIPPED, and its JSON has "isComplete": false. ' +
    'Other databases, and a local scan without a leader, cause only a warning.';
  static override examples = [
    '<%= config.bin %> scan',
    '<%= config.bin %> scan user: --keys --limit 10',
    '<%= config.bin %> scan user: --keys --null | <%= config.bin %> del --stdin --null',
    '<%= config.bin %> scan --from a --to c --reverse --json',
  ];
  static override args = argsOf(SCAN);
  static override flags = {
    ...flagsOf(
      SCAN,
      {
        // `del --stdin --null` would delete the listed names in database 0, whatever their database is.
        db: databaseFlag('list the keys of every type in this database, unsorted', [
          'from',
          'to',
          'reverse',
          'node',
          'null',
          'native-only',
        ]),
        null: nullFlag({
          description: 'end each key with a zero byte instead of a newline',
          needs: 'keys',
        }),
      },
      'keys',
    ),
    timeout: longTimeoutFlag(),
  };

  protected override isLong = true;

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(Scan);
    const options = { ...readCommand(SCAN, flags, [args.prefix ?? '']), deadlineMs: flags.timeout };
    const { db } = flags;
    if (db !== undefined) {
      const { printKeys, withExchange } = await import('../features/redis/cli/database-reads.ts');
      const result = await withExchange(await this.openClient(flags), flags, (exchange) =>
        printKeys(this.output, exchange, { ...options, db }),
      );
      this.output.success(result);
      return;
    }
    const items: unknown[] = [];
    let count = 0;
    let escapedCount = 0;
    let lastKey: string | undefined;
    const check = new ScanCheck(this.output);
    const { facts, error } = await this.withClient(flags, async (client) => {
      for await (const page of scanPages(client, options)) {
        count += page.items.length;
        if (count === options.limit) lastKey ??= page.items.at(-1)?.key;
        for (const item of page.items) {
          if (this.output.isJson) items.push(itemToJson(item, options.isKeysOnly));
          else if (flags.null) this.output.bytes(zeroTerminated(item.key));
          else {
            this.output.line(scanLine(item, options.isKeysOnly));
            if (scanKey(item.key) !== item.key) escapedCount += 1;
          }
        }
      }
      return await check.examine(client, options, lastKey);
    });
    const hasSkipped = error !== undefined || check.hasWarned;
    if (count === 0 && !hasSkipped && this.output.isTerminal) this.output.note(whyEmpty(options));
    if (escapedCount > 0 && !this.output.isTerminal)
      this.output.note(
        'control characters in keys were escaped; --keys --null and --json give exact keys',
      );
    this.conclude({ items, ...facts }, error);
  }
}

function whyEmpty({ prefix, from, to }: ScanRequest): Advice {
  const range = from === undefined && to === undefined ? '' : ' in this range';
  if (prefix === '') return `no keys${range}`;
  const isPattern = prefix.endsWith('*');
  const next = isPattern ? advice`; for a prefix: ${omnikv`scan ${prefix.slice(0, -1)}`}` : '';
  return advice`no key${range} begins with ${quoteForMessage(prefix)}${next}`;
}
