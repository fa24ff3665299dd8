import { VerbCommand, argsOf, flagsOf } from '../cli/operations/verb-command.ts';
import { MGET } from '../cli/verbs/mget.ts';

export default class Mget extends VerbCommand {
  static override readonly effect = 'reads';
  static override summary = 'Read several keys at the same moment.';
  static override description =
    'The values come from one consistent state. Each line has a key, a tab and the value as scan ' +
    'prints it, or null if the key has no value. With --json, each item also has its version and ' +
    'remaining TTL. One read has at most 1024 keys.';
  static override examples = [
    '<%= config.bin %> mget key counter',
    '<%= config.bin %> mget key counter --json',
  ];
  static override args = argsOf(MGET);
  static override flags = flagsOf(MGET);
}
