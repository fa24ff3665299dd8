import { string } from '@oclif/core/flags';
import { helpOf, usageError } from '../cli/base/to-omnikv-error.ts';
import { checked, decodeText } from '../cli/base/value-argument.ts';
import { advice, again } from '../core/base/advice/index.ts';
import { OmnikvError } from '../core/base/errors.ts';
import type { Value } from '../core/client/index.ts';
import { VerbCommand, argsOf, flagsOf, onlyNodeFlag } from '../cli/operations/verb-command.ts';
import { PUT } from '../cli/verbs/writes.ts';

export default class Put extends VerbCommand {
  static override summary = 'Store a value: a number, a text, or the bytes of a file.';
  static override description =
    'A value of digits without leading zeros is a number, from 0 to 18446744073709551615. Any ' +
    'other value is text, and --text makes digits text too. Either way, get prints exactly what ' +
    'you typed. --file PATH and - (standard input) store bytes, or text with --text. With --ttl ' +
    'the key expires; without --ttl or --keep-ttl it is permanent, even if it had a TTL.';
  static override examples = [
    '<%= config.bin %> put key 5',
    "<%= config.bin %> put greeting 'hello world'",
    '<%= config.bin %> put key 6 --if-version 12',
    '<%= config.bin %> put session abc --ttl 30s',
    'printf %s hello | <%= config.bin %> put blob -',
  ];
  static override args = argsOf(PUT, 'value');
  static override flags = flagsOf(
    PUT,
    {
      file: string({ description: 'take the value from a file', helpValue: 'PATH' }),
      'only-node': onlyNodeFlag(),
    },
    'text',
  );

  override async run(): Promise<void> {
    const { args, flags } = await this.parse(Put);
    const { key = '', value: typed } = args;
    if (flags.file !== undefined && typed !== undefined) {
      throw usageError('put', 'put takes a value or --file, not both');
    }
    const path = typed === '-' ? '-' : flags.file;
    if (path === undefined) {
      if (typed === undefined) throw missingValue(key);
      await this.runVerb(flags, [key, typed]);
      return;
    }
    if (path === '-') this.askTerminalFor('the value');
    const input = await readValue(path, flags.text === true);
    await this.runVerb(flags, [key, '-'], input);
  }
}

function missingValue(key: string): OmnikvError {
  const fromInput = advice`to store standard input: ${again({}, { args: [key, '-'] })}`;
  return new OmnikvError('OMNIKV_USAGE', 'put needs a value: omnikv put KEY VALUE', {
    suggestions: [fromInput, helpOf('put')],
  });
}

async function readValue(path: string, isText: boolean): Promise<Value> {
  const { readInput } = await import('../cli/operations/read-input.ts');
  const bytes = await readInput(path);
  return isText ? decodeText(bytes) : checked({ kind: 'bytes', value: bytes });
}
