import { VerbCommand, argsOf, flagsOf } from '../cli/operations/verb-command.js';
import { EXPIRE } from '../cli/verbs/expire.js';

export default class Expire extends VerbCommand {
  static override summary = 'Set or remove the TTL of a key.';
  static override description =
    'The key is removed when the duration has passed: 1ms to 3650d. never makes it permanent. Its ' +
    'value and version stay. The key and the duration may come in either order. A missing key has ' +
    'exit status 4. omnikv get KEY --meta shows the remaining time.';
  static override examples = [
    '<%= config.bin %> expire key 30s',
    '<%= config.bin %> expire 7d key',
    '<%= config.bin %> expire key never',
  ];
  static override args = argsOf(EXPIRE);
  static override flags = flagsOf(EXPIRE);
}
