import { timeoutFlag } from '../../cli/base/flags.ts';
import { StoreCommand } from '../../cli/operations/store-command.ts';
import {
  authorityLines,
  authorityToJson,
  noteKeyHolders,
  nextRotationStep,
} from '../../features/hosts/cli/render-authority.ts';
import {
  readAuthorityOverview,
  whyNodesAreBehind,
} from '../../features/hosts/admin/rotate-authority.ts';

export default class Authority extends StoreCommand {
  static override readonly effect = 'reads';
  static override summary = "Show the certificate authority's rotation.";
  static override description =
    'Shows the phase, and the nodes and clients for which the next step waits. It needs an admin. ' +
    'authority replace takes all steps, and rotate, renew, switch and finish take one each.';
  static override examples = ['<%= config.bin %> authority', '<%= config.bin %> authority --json'];
  static override flags = { timeout: timeoutFlag() };

  async run(): Promise<void> {
    const { flags } = await this.parse(Authority);
    const { overview, reasons } = await this.withClient(flags, async (client) => {
      const read = await readAuthorityOverview(client);
      return { overview: read, reasons: await whyNodesAreBehind(client, read.nodesBehind) };
    });
    for (const line of authorityLines(overview, reasons)) this.output.line(line);
    noteKeyHolders(this.output, overview);
    const next = nextRotationStep(overview);
    if (next !== undefined) this.output.note(next);
    this.output.success(authorityToJson(overview));
  }
}
