import { string as argument } from '@oclif/core/args';
import { option, string } from '@oclif/core/flags';
import { indexFlag, timeoutFlag } from '../../cli/base/flags.js';
import { usageError } from '../../cli/base/to-omnikv-error.js';
import { StoreCommand } from '../../cli/operations/store-command.js';
import { renderPassword } from '../../cli/views/render-access.js';
import { createUser } from '../../core/admin/index.js';

export default class AccessPassword extends StoreCommand {
  static override summary = 'Create a Redis user with a random password.';
  static override description =
    'Prints the password once; the cluster stores only its hash. AUTH NAME PASSWORD works at every ' +
    'Redis gateway, and the user named default needs only AUTH PASSWORD.';
  static override examples = [
    '<%= config.bin %> access password shop --role writer',
    '<%= config.bin %> access password reports --role reader --prefix shop: --db 1',
  ];
  static override args = {
    name: argument({
      description: 'the name of the user, by which it is revoked',
      required: true,
      ignoreStdin: true,
    }),
  };
  static override flags = {
    role: option({
      description: 'a reader reads and subscribes; a writer also writes and publishes',
      options: ['reader', 'writer'] as const,
      required: true,
    })(),
    prefix: string({
      description: 'the user may use only keys and channels that start with this',
      helpValue: 'PREFIX',
    }),
    db: indexFlag({ description: 'the only database that the user may use' }),
    timeout: timeoutFlag(),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AccessPassword);
    const { role, prefix, db } = flags;
    // An unset shell variable must not grant all keys.
    if (prefix === '') {
      throw usageError('access password', '--prefix is empty; omit it to allow all keys');
    }
    const user = { role, name: args.name, prefix: prefix ?? '', db };
    const password = await this.withClient(flags, (client) => createUser(client, user));
    renderPassword(this.output, user, password);
  }
}
