import { VerbCommand, argsOf, flagsOf } from '../cli/operations/verb-command.js';
import { QUOTA } from '../cli/verbs/quota.js';

export default class Quota extends VerbCommand {
  static override summary = 'Show how much data is stored, or limit it.';
  static override description =
    'There is no quota until you set one. A key counts 96 bytes, plus its name and its text or bytes. ' +
    'A Redis collection counts about the memory that it takes. ' +
    'A write that would exceed the quota is rejected with exit status 74; reads and deletes still work, ' +
    'and nothing is evicted. omnikv status warns from 80 % on.';
  static override examples = [
    '<%= config.bin %> quota',
    '<%= config.bin %> quota 512MiB',
    '<%= config.bin %> quota none',
  ];
  static override args = argsOf(QUOTA);
  static override flags = flagsOf(QUOTA);
}
