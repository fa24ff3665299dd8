import { boolean } from '@oclif/core/flags';
import {
  AuthorityCommand,
  rotationTimeoutFlag,
} from '../../features/hosts/cli/authority-command.ts';
import { authorityToJson, noteFinished } from '../../features/hosts/cli/render-authority.ts';
import { finishRotation } from '../../features/hosts/admin/rotate-authority.ts';

export default class AuthorityFinish extends AuthorityCommand {
  static override summary = 'Retire the old authority, and delete its key.';
  static override description =
    'This cannot be undone. Each node closes the connections that the old authority admitted, and ' +
    'credentials that were not renewed are revoked. It waits for all nodes, and needs an admin.';
  static override examples = [
    '<%= config.bin %> authority finish',
    '<%= config.bin %> authority finish --yes --timeout 2m --json',
  ];
  static override flags = {
    yes: boolean({ description: 'accepted as in upgrade finish; this command never asks' }),
    timeout: rotationTimeoutFlag(),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(AuthorityFinish);
    const { before, after } = await this.take(flags, finishRotation);
    this.output.line('the old authority is retired: no node trusts it or has its key');
    const revoked = noteFinished(this.output, { before, after });
    this.output.note('save tls/ again: with the earlier copy, a rescue locks out all clients');
    const outcome = before === undefined ? 'alreadyFinished' : 'finished';
    this.output.success({ outcome, revoked, ...authorityToJson(after) });
  }
}
