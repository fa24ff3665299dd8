import { string as argument } from '@oclif/core/args';
import { boolean, option, string } from '@oclif/core/flags';
import { advice, omnikv } from '../../core/base/advice/index.ts';
import { indexFlag, timeoutFlag } from '../../cli/base/flags.ts';
import { prefixFlag, prefixLimitOf } from '../../features/hosts/cli/prefix-flag.ts';
import { usageError } from '../../cli/base/to-omnikv-error.ts';
import { gatewayUrlOf, requirePasswords } from '../../features/redis/cli/gateway-port.ts';
import { readFlagText } from '../../cli/operations/read-input.ts';
import { StoreCommand } from '../../cli/operations/store-command.ts';
import { renderPassword } from '../../features/hosts/cli/render-access.ts';
import { addSecondPassword, createUser } from '../../features/redis/client/passwords.ts';
import { makePrivateIfNew } from '../../core/files/index.ts';

export default class AccessPassword extends StoreCommand {
  static override summary = 'Create a Redis user with a random or a chosen password.';
  static override description =
    'Prints a random password once; the cluster stores only its hash. AUTH NAME PASSWORD works at every ' +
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
    })(),
    prefix: prefixFlag('allow only keys and channels that start with this'),
    db: indexFlag({ description: 'the only database that the user may use' }),
    'no-flush': boolean({ description: 'deny the user FLUSHALL, FLUSHDB and SWAPDB' }),
    second: boolean({
      description: 'give an existing user a second password, to rotate the first one out',
      exclusive: ['role', 'prefix', 'db', 'no-flush'],
    }),
    'password-file': string({
      description: 'use the password in this file or in -, which needs at least 16 characters',
      helpValue: 'FILE',
    }),
    timeout: timeoutFlag(),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AccessPassword);
    makePrivateIfNew();
    const { role, db } = flags;
    const limit = prefixLimitOf('access password', flags.prefix, this.output);
    if (role === undefined && !flags.second) {
      throw usageError('access password', 'a new user needs --role reader or --role writer');
    }
    const file = flags['password-file'];
    const chosen = file === undefined ? undefined : await readPassword(file);
    const gatewayUrl = await gatewayUrlOf(this.reachCluster(flags));
    if (role === undefined) {
      const added = await this.withClient(flags, (client) =>
        addSecondPassword(client, args.name, { chosen, timeoutMs: flags.timeout }),
      );
      this.output.note(
        advice`once all clients have the new password: ${omnikv`access revoke ${args.name} --password old`}`,
      );
      renderPassword(this.output, added.user, added.password, gatewayUrl);
      return;
    }
    await requirePasswords(this.reachCluster(flags));
    const isFlushDenied = role === 'writer' && flags['no-flush'];
    const user = { role, name: args.name, ...limit, db, isFlushDenied };
    const password = await this.withClient(flags, (client) => createUser(client, user, chosen));
    renderPassword(this.output, user, password, gatewayUrl);
  }
}

async function readPassword(file: string): Promise<string> {
  if (file === '') throw usageError('access password', '--password-file is empty');
  return (await readFlagText(file, '--password-file')).replace(/\n$/, '');
}
