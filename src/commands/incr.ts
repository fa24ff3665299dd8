import { VerbCommand, argsOf, flagsOf } from '../cli/operations/verb-command.ts';
import { INCR } from '../cli/verbs/writes.ts';

export default class Incr extends VerbCommand {
  static override summary = 'Add to a number, print the sum; a missing key counts from 0.';
  static override examples = [
    '<%= config.bin %> incr counter',
    '<%= config.bin %> incr counter 10',
  ];
  static override args = argsOf(INCR);
  static override flags = flagsOf(INCR);
}
