import { BaseCommand } from '../cli/base/base-command.ts';
import { createToken } from '../features/hosts/founding/index.ts';
import { makePrivateIfNew } from '../core/files/index.ts';

export default class Token extends BaseCommand {
  static override readonly effect = 'reads';
  static override summary = 'Print a new secret for the nodes of run --members.';
  static override description =
    'Give the same token to every node, in OMNIKV_TOKEN or with --token-file. Its holder can join the ' +
    'cluster as a node and read all data. The command needs no cluster and stores nothing.';
  static override examples = ['<%= config.bin %> token', '<%= config.bin %> token > token.txt'];

  async run(): Promise<void> {
    await this.parse(Token);
    makePrivateIfNew();
    const token = createToken();
    this.output.line(token);
    this.output.success({ token });
  }
}
