import { boolean, string } from '@oclif/core/flags';
import type { InferredFlags } from '@oclif/core/interfaces';
import { nullFlag } from '../cli/base/flags.ts';
import { argument, toFlag } from '../cli/syntax/fields.ts';
import { CONDITION_FLAGS } from '../cli/verbs/write-verb.ts';
import { usageError } from '../cli/base/to-omnikv-error.ts';
import type { Client } from '../core/client/index.ts';
import { MAX_KEYS_PER_DELETE } from '../core/base/limits.ts';
import { VerbCommand, argsOf, flagsOf } from '../cli/operations/verb-command.ts';
import { conditionNeedsOneKey, DEL } from '../cli/verbs/writes.ts';

type DelFlags = InferredFlags<typeof Del.flags>;

export default class Del extends VerbCommand {
  static override summary = 'Remove keys; print how many of them had a value.';
  static override description =
    `Up to ${MAX_KEYS_PER_DELETE} keys are removed together or not at all; more keys need ` +
    'several requests, each with a default timeout of 1m, and an error says how many were removed. With a condition, del takes one key, and ' +
    'the exit status is 5 if the condition does not hold.';
  static override examples = [
    '<%= config.bin %> del key',
    '<%= config.bin %> del key other another --json',
    '<%= config.bin %> del key --if-version 12',
    '<%= config.bin %> del --prefix user:',
    "printf 'key\\nother\\n' | <%= config.bin %> del --stdin",
  ];
  static override args = argsOf(DEL, 'keys');
  static override flags = flagsOf(DEL, {
    prefix: string({
      description: 'all keys with this prefix, of any type, in database 0',
      helpValue: 'PREFIX',
    }),
    stdin: boolean({ description: 'read the keys from standard input, one per line' }),
    null: nullFlag({
      description: 'keys end with a zero byte instead of a newline',
      needs: 'stdin',
    }),
  });

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(Del);
    const typed = [args.keys ?? []].flat();
    checkSources(typed, flags);
    if (typed.length > 0 && typed.length <= MAX_KEYS_PER_DELETE) {
      await this.runVerb(flags, typed);
      return;
    }
    this.isLong = true;
    if (flags.stdin) this.askTerminalFor('the keys, one per line');
    const keys = typed.map((key) => argument(key).text);
    const count = await this.withClient(flags, async (client) => {
      const deletedCount = await deleteMany(client, keys, flags);
      if (flags.prefix !== undefined) {
        const { warnOfSkippedKeys } = await import('../features/transfer/cli/skipped-keys.ts');
        await warnOfSkippedKeys(this.output, client, 'del', { prefix: flags.prefix });
      }
      return deletedCount;
    });
    this.output.line(String(count));
    this.output.success({ count });
  }

  /** Also closes standard input, or Ctrl-C could not stop the wait for more keys. */
  protected override interrupt(): void {
    super.interrupt();
    process.stdin.destroy();
  }
}

async function deleteMany(client: Client, typed: readonly string[], flags: DelFlags) {
  const { deleteKeys, keysWithPrefix, readKeys, unambiguous } =
    await import('../features/redis/cli/delete-keys.ts');
  const options = { deadlineMs: flags.timeout };
  if (flags.stdin) {
    const keys = readKeys(process.stdin, flags.null ? 'zero' : 'newline');
    return await deleteKeys(
      client,
      flags.null ? keys : unambiguous(client, keys, options),
      options,
    );
  }
  if (flags.prefix === undefined) return await deleteKeys(client, typed, options);
  return await deleteKeys(client, keysWithPrefix(client, flags.prefix, options), options);
}

function checkSources(typed: readonly string[], flags: DelFlags): void {
  const sources = [typed.length > 0, flags.prefix !== undefined, flags.stdin];
  const count = sources.filter(Boolean).length;
  if (count === 0) throw usageError('del', 'del needs KEYS, --prefix or --stdin');
  if (count > 1) throw usageError('del', 'del takes only one of KEYS, --prefix and --stdin');
  // An unset shell variable gives an empty prefix, which must not delete the whole store.
  if (flags.prefix === '') throw usageError('del', '--prefix is empty: that would be every key');
  const isOneRequest = typed.length > 0 && typed.length <= MAX_KEYS_PER_DELETE;
  if (isOneRequest) return;
  const conditions = Object.keys(CONDITION_FLAGS).map((name) => flags[toFlag(name).slice(2)]);
  if (conditions.some((given) => given !== undefined && given !== false))
    throw conditionNeedsOneKey();
  const wanted = `1 to ${MAX_KEYS_PER_DELETE} KEYS`;
  if (flags.node !== undefined) throw usageError('del', `--node is for one request: ${wanted}`);
  if (flags['request-id'] === undefined) return;
  throw usageError('del', `--request-id repeats one request: ${wanted}`);
}
