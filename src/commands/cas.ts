/**
 * omnikv cas: replaces a value that is the expected one, and prints the new value.
 */

import { string } from '@oclif/core/args';
import { boolean } from '@oclif/core/flags';
import { changeFlags } from '../cli/base/flags.js';
import { StoreCommand } from '../cli/operations/store-command.js';

export default class Cas extends StoreCommand {
  static override summary = 'Replace a value if it is as expected; print the new value.';
  static override description =
    'Values are typed as for put: the number 5 and the text 5 (--text) are two. For a key without a value: put --if-absent.';
  static override examples = [
    '<%= config.bin %> cas key 5 6',
    '<%= config.bin %> cas greeting hello goodbye',
  ];
  static override args = {
    key: string({ description: '1 to 1024 bytes', required: true, ignoreStdin: true }),
    old: string({ description: 'the value it must have', required: true, ignoreStdin: true }),
    new: string({ description: 'the value it gets', required: true, ignoreStdin: true }),
  };
  static override flags = {
    text: boolean({ description: 'both values are text, whatever they look like' }),
    ...changeFlags(),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Cas);
    await this.runVerb(flags, [args.key, args.old, args.new]);
  }
}
