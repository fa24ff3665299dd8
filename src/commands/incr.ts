/**
 * omnikv incr: adds to a number and prints the sum. A missing key counts from 0.
 */

import { string } from '@oclif/core/args';
import { changeFlags } from '../cli/base/flags.js';
import { StoreCommand } from '../cli/operations/store-command.js';

export default class Incr extends StoreCommand {
  static override summary = 'Add to a number, print the sum; a missing key counts from 0.';
  static override examples = [
    '<%= config.bin %> incr counter',
    '<%= config.bin %> incr counter 10',
  ];
  static override args = {
    key: string({ description: '1 to 1024 bytes', required: true, ignoreStdin: true }),
    by: string({ description: 'how much to add (1)', ignoreStdin: true }),
  };
  static override flags = changeFlags();

  async run(): Promise<void> {
    const { args, flags } = await this.parse(Incr);
    await this.runVerb(flags, [args.key, ...(args.by === undefined ? [] : [args.by])]);
  }
}
