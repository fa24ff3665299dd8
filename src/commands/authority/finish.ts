import { boolean } from '@oclif/core/flags';
import { advice, elsewhere, omnikv } from '../../core/base/advice/index.js';
import { AuthorityCommand, rotationTimeoutFlag } from '../../cli/authority-command.js';
import { authorityToJson, noteKeyHolders } from '../../cli/views/render-authority.js';
import { finishRotation } from '../../core/management/admin/index.js';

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
    const revoked = before?.clientsBehind ?? [];
    this.output.line('the old authority is retired: no node trusts it or has its key');
    if (revoked.length > 0) this.output.warn(`revoked, because not renewed: ${revoked.join(', ')}`);
    if (before === undefined || before.formerKeyHolders.length > 0) {
      this.output.note(
        'a former member that is still away can no longer be told to exit, so wipe its disk',
      );
    }
    noteKeyHolders(this.output, after);
    this.output.note('save tls/ again: restore --keep-authority rejects the earlier copy');
    this.output.note(
      advice`clients still trust the old key until they get the new tls/ca.pem, or once more run ${elsewhere(omnikv`authority renew`)}`,
    );
    const outcome = before === undefined ? 'alreadyFinished' : 'finished';
    this.output.success({ outcome, revoked, ...authorityToJson(after) });
  }
}
