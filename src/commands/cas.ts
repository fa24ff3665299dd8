import { VerbCommand, argsOf, flagsOf } from '../cli/operations/verb-command.ts';
import { CAS } from '../cli/verbs/writes.ts';

export default class Cas extends VerbCommand {
  static override summary = 'Replace a value if it is as expected; print the new value.';
  static override description =
    'Values have the same kinds as in put, so the number 5 and the text 5 (with --text) are ' +
    'different values. To write a key that has no value, use put --if-absent.';
  static override examples = [
    '<%= config.bin %> cas key 5 6',
    '<%= config.bin %> cas greeting hello goodbye',
  ];
  static override args = argsOf(CAS);
  static override flags = flagsOf(CAS);
}
