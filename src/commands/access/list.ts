import { timeoutFlag } from '../../cli/base/flags.ts';
import { StoreCommand } from '../../cli/operations/store-command.ts';
import { renderAccess } from '../../features/hosts/cli/render-access.ts';
import { listUsers } from '../../features/hosts/admin/access.ts';

export default class AccessList extends StoreCommand {
  static override readonly effect = 'reads';
  static override summary = 'List credentials, Redis users and open invitations.';
  static override description = 'It shows no secret. omnikv member list shows the nodes.';
  static override examples = [
    '<%= config.bin %> access list',
    '<%= config.bin %> access list --json',
  ];
  static override flags = { timeout: timeoutFlag() };

  async run(): Promise<void> {
    const { flags } = await this.parse(AccessList);
    const [{ state }, users] = await this.withClient(flags, (client) => {
      return Promise.all([client.send({ kind: 'accessState' }), listUsers(client)]);
    });
    renderAccess(this.output, state, users, Date.now());
  }
}
