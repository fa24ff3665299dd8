import { MAX_LINE_BYTES, readLines } from '../cli/operations/line-reader.ts';
import { writeAnswer } from '../cli/operations/operation-outcome.ts';
import { VerbCommand, argsOf, flagsOf, readCommand } from '../cli/operations/verb-command.ts';
import { argument } from '../cli/syntax/fields.ts';
import type { Word } from '../cli/syntax/line-syntax.ts';
import { TRANSACTION } from '../cli/verbs/transaction.ts';
import { OmnikvError } from '../core/base/errors.ts';
import { formatBytes } from '../core/base/text.ts';

export default class Transaction extends VerbCommand {
  static override summary = 'Run several statements together or not at all (alias: txn).';
  static override description =
    'Statements are separated by ; or by lines, and are quoted as in omnikv shell. Checks come ' +
    'first: check KEY VALUE, check KEY --version N, check KEY --absent or check KEY --present. Then ' +
    'put, del, incr, decr, cas, expire and get run in order, and print what their commands print; ' +
    'get prints an empty line for a missing key. If a check or a statement fails, nothing changes ' +
    'and the exit status is 5. The limits are 1024 checks, 1024 keys and 1.5 MiB.';
  static override examples = [
    "<%= config.bin %> transaction 'put a 5; put b 0'",
    "<%= config.bin %> transaction 'check a 5; incr a; put b 6'",
    "printf 'incr a 2\\nget b\\n' | <%= config.bin %> transaction --json",
  ];
  static override args = argsOf(TRANSACTION, 'statements');
  static override flags = flagsOf(TRANSACTION);

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(Transaction);
    const { statements = '-' } = args;
    if (statements === '-') {
      this.reachCluster(flags);
      this.askTerminalFor('the statements');
    }
    const script = statements === '-' ? await readScript() : argument(statements);
    const request = readCommand(TRANSACTION, flags, [script]);
    if (request.warning !== undefined) this.output.warn(request.warning);
    writeAnswer(this.output, request, await this.answerTo(request, flags));
  }
}

/** Unlike an argument, standard input can tell U+FFFD from bytes that are not UTF-8. */
async function readScript(): Promise<Word> {
  let text = '';
  for await (const line of readLines(process.stdin)) {
    if (line.kind === 'notUtf8') {
      throw new OmnikvError('OMNIKV_USAGE', `line ${line.number} is not UTF-8`, {
        suggestions: ['put KEY aGVsbG8= --base64 stores bytes'],
      });
    }
    if (line.kind !== 'text' || text.length + line.text.length > MAX_LINE_BYTES) {
      const message = `the text of the transaction has more than ${formatBytes(MAX_LINE_BYTES)}`;
      throw new OmnikvError('OMNIKV_TRANSACTION_TOO_LARGE', message);
    }
    text += `${line.text}\n`;
  }
  return { text, at: 0, isQuoted: true };
}
