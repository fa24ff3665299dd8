import { VerbCommand, argsOf, flagsOf } from '../cli/operations/verb-command.ts';
import { DECR } from '../cli/verbs/writes.ts';

export default class Decr extends VerbCommand {
  static override summary = 'Subtract from a number and print the result.';
  static override description =
    'A missing key counts as 0. If the result would be below zero, nothing changes and the exit ' +
    'status is 5. The key keeps its TTL.';
  static override examples = [
    '<%= config.bin %> decr counter',
    '<%= config.bin %> decr counter 10',
  ];
  static override args = argsOf(DECR);
  static override flags = flagsOf(DECR);
}
