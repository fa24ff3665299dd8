import {
  AuthorityCommand,
  rotationTimeoutFlag,
} from '../../features/hosts/cli/authority-command.ts';
import { authorityToJson, nextRotationStep } from '../../features/hosts/cli/render-authority.ts';
import { rotateAuthority } from '../../features/hosts/admin/rotate-authority.ts';

export default class AuthorityRotate extends AuthorityCommand {
  static override summary = 'Create a new authority, which the nodes trust too.';
  static override description =
    'This is the first step of a rotation, and changes nothing for clients. It waits until every node has ' +
    "the new key. The nodes' tls/ca.pem then holds both authorities. It needs an admin.";
  static override examples = [
    '<%= config.bin %> authority rotate',
    '<%= config.bin %> authority rotate --timeout 2m --json',
  ];
  static override flags = { timeout: rotationTimeoutFlag() };

  async run(): Promise<void> {
    const { flags } = await this.parse(AuthorityRotate);
    const { before, after } = await this.take(flags, rotateAuthority);
    if (before === undefined) this.output.note('a rotation is already open');
    else {
      this.output.line('the nodes trust the old and the new authority');
      this.output.note(
        "give the new tls/ca.pem, which has both, to each Redis client that verifies a node's gateway",
      );
    }
    const next = nextRotationStep(after);
    if (next !== undefined) this.output.note(next);
    const outcome = before === undefined ? 'alreadyOpen' : 'rotated';
    this.output.success({ outcome, ...authorityToJson(after) });
  }
}
