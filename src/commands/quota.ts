import { VerbCommand, argsOf, flagsOf } from '../cli/operations/verb-command.ts';
import { QUOTA } from '../cli/verbs/quota.ts';

export default class Quota extends VerbCommand {
  static override summary = 'Show the data size, limit it, or let a database evict.';
  static override description =
    'There is no quota until you set one. A key counts 96 bytes, plus its name and its text or bytes. ' +
    'A Redis collection counts about the memory that it takes. ' +
    'A write that would exceed the quota is rejected with exit status 74; reads and deletes still work. ' +
    'omnikv status warns from 80 % on. ' +
    'With --evict, a full store deletes keys of that Redis database to make space for any write. ' +
    'Database 0 includes the keys of omnikv put.';
  static override examples = [
    '<%= config.bin %> quota',
    '<%= config.bin %> quota 512MiB',
    '<%= config.bin %> quota none',
    '<%= config.bin %> quota --evict allkeys-lru --db 1',
  ];
  static override args = argsOf(QUOTA);
  static override flags = flagsOf(QUOTA);
}
