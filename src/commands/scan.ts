/**
 * omnikv scan: lists keys and values in the order of the keys.
 */

import { string } from '@oclif/core/args';
import { boolean, string as text } from '@oclif/core/flags';
import { indexFlag, nullFlag, readFlags } from '../cli/base/flags.js';
import { quoteForMessage } from '../cli/terminal/output.js';
import { itemToJson, scanLine } from '../cli/terminal/render-value.js';
import { commandLine } from '../core/text.js';
import { StoreCommand } from '../cli/operations/store-command.js';
import type { KeyOperation, ScanRequest } from '../cli/verbs/index.js';

export default class Scan extends StoreCommand {
  static override readonly effect = 'reads';
  static override summary = 'List keys and values, one a line, in the order of the keys.';
  static override description =
    'Key and value are separated by a tab; text is quoted as in JSON. A long scan is read page by ' +
    'page, and each page is one read. --null gives each key exactly, for del --stdin --null, xargs ' +
    '-0 and the like.';
  static override examples = [
    '<%= config.bin %> scan',
    '<%= config.bin %> scan user: --keys --limit 10',
    '<%= config.bin %> scan user: --keys --null | <%= config.bin %> del --stdin --null',
    '<%= config.bin %> scan --from a --to c --reverse --json',
  ];
  static override args = {
    prefix: string({ description: 'only keys that begin with it', ignoreStdin: true }),
  };
  static override flags = {
    from: text({ description: 'the first key, inclusive', helpValue: 'KEY' }),
    to: text({ description: 'the last key, exclusive', helpValue: 'KEY' }),
    limit: indexFlag({ description: 'at most so many' }),
    reverse: boolean({ description: 'from the last key down' }),
    keys: boolean({ description: 'keys only' }),
    null: nullFlag({ description: 'a zero byte behind each key, and no line', needs: 'keys' }),
    ...readFlags(),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Scan);
    const words = args.prefix === undefined ? [] : [args.prefix];
    const { request } = this.parseVerb(flags, words) as KeyOperation & { readonly kind: 'scan' };
    const { consistency, node, timeout: deadlineMs } = flags;
    const options = { ...request, consistency, node, deadlineMs };
    const items: unknown[] = [];
    let count = 0;
    await this.withClient(flags, async (client) => {
      for await (const page of client.scanPages(options)) {
        count += page.items.length;
        for (const item of page.items) {
          if (this.output.isJson) items.push(itemToJson(item, flags.keys));
          else if (flags.null) this.output.bytes(Buffer.from(`${item.key}\0`));
          else this.output.line(scanLine(item, flags.keys));
        }
      }
    });
    if (count === 0 && this.output.isTerminal) this.output.note(whyEmpty(options));
    this.output.success({ items });
  }
}

function whyEmpty({ prefix, from, to }: ScanRequest): string {
  const range = from === undefined && to === undefined ? '' : ' in this range';
  if (prefix === '') return `no keys${range}`;
  const isPattern = prefix.endsWith('*');
  const next = isPattern
    ? `; for a prefix: ${commandLine(['omnikv', 'scan', prefix.slice(0, -1)])}`
    : '';
  return `no key${range} begins with ${quoteForMessage(prefix)}${next}`;
}
