import { timeoutFlag } from '../../cli/base/flags.js';
import { StoreCommand } from '../../cli/operations/store-command.js';
import { renderAccess } from '../../cli/views/render-access.js';

export default class AccessList extends StoreCommand {
  static override readonly effect = 'reads';
  static override summary = 'List the credentials of clients, and the open invitations.';
  static override description = 'It shows no secret. omnikv member list shows the nodes.';
  static override examples = [
    '<%= config.bin %> access list',
    '<%= config.bin %> access list --json',
  ];
  static override flags = { timeout: timeoutFlag() };

  async run(): Promise<void> {
    const { flags } = await this.parse(AccessList);
    const { state } = await this.withClient(flags, (client) => {
      return client.send({ kind: 'accessState' });
    });
    renderAccess(this.output, state, Date.now());
  }
}
