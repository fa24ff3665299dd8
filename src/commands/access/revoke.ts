import { string } from '@oclif/core/args';
import { option } from '@oclif/core/flags';
import { timeoutFlag } from '../../cli/base/flags.ts';
import { StoreCommand } from '../../cli/operations/store-command.ts';
import { revokeAccess, revokePassword } from '../../features/hosts/admin/access.ts';

export default class AccessRevoke extends StoreCommand {
  static override summary = "Revoke a client's credential, a Redis user or an invitation.";
  static override description =
    "Each node closes a revoked client's connections as soon as it applies the change. Each " +
    "gateway closes a revoked Redis user's connections within about a second. Its private " +
    'function libraries are deleted, unless you revoke only one password. The name can then ' +
    'be invited again. Revoking the invitation of a node that is not a member yet removes that ' +
    'node.';
  static override examples = [
    '<%= config.bin %> access revoke shop',
    '<%= config.bin %> access revoke 3f1b0c48ea23d597',
  ];
  static override args = {
    name: string({
      description: 'the name of a client or a Redis user, or the id of an invitation',
      required: true,
      ignoreStdin: true,
    }),
  };
  static override flags = {
    password: option({
      description: "revoke only this one of a Redis user's two passwords",
      options: ['old', 'new'] as const,
    })(),
    timeout: timeoutFlag(),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AccessRevoke);
    const { name } = args;
    const { password } = flags;
    if (password !== undefined) {
      await this.withClient(flags, (client) => revokePassword(client, name, password));
      this.output.line(`the ${password} password of ${name} is revoked`);
      this.output.success({ revoked: name, kind: 'password' });
      return;
    }
    const kind = await this.withClient(flags, (client) => revokeAccess(client, name));
    this.output.line(kind === 'name' ? `${name} is revoked` : `invitation ${name} is revoked`);
    this.output.success({ revoked: name, kind });
  }
}
