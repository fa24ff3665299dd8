import { VerbCommand, argsOf, flagsOf } from '../cli/operations/verb-command.ts';
import { EXPIRE } from '../cli/verbs/expire.ts';

export default class Expire extends VerbCommand {
  static override summary = 'Set or remove the TTL of a key.';
  static override description =
    'The key is removed when the duration has passed, which may be from 1ms to 3650d. The ' +
    'duration "never" makes the key permanent. The key keeps its value and version. The key and ' +
    'the duration may come in either order. If the key is missing, the exit status is 4. omnikv ' +
    'get KEY --meta shows the remaining time.';
  static override examples = [
    '<%= config.bin %> expire key 30s',
    '<%= config.bin %> expire 7d key',
    '<%= config.bin %> expire key never',
  ];
  static override args = argsOf(EXPIRE);
  static override flags = flagsOf(EXPIRE);
}
