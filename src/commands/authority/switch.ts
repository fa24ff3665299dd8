import { boolean } from '@oclif/core/flags';
import { again, omnikv } from '../../core/base/advice/index.ts';
import {
  AuthorityCommand,
  rotationTimeoutFlag,
} from '../../features/hosts/cli/authority-command.ts';
import type { StoreFlags } from '../../cli/operations/store-command.ts';
import { ask, canAsk } from '../../cli/terminal/ask.ts';
import { counted } from '../../cli/terminal/counted.ts';
import { authorityToJson, nextRotationStep } from '../../features/hosts/cli/render-authority.ts';
import { noteRetiringAfterSwitch } from '../../features/hosts/cli/render-retiring.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import {
  awaitSwitchable,
  switchAuthority,
  switchBack,
  type StepReport,
} from '../../features/hosts/admin/rotate-authority.ts';
import { readRetiring } from '../../features/hosts/admin/retiring.ts';

export default class AuthoritySwitch extends AuthorityCommand {
  static override summary = 'Use only the new authority, or go back to the old.';
  static override description =
    'After the switch, nodes and their gateways present certificates of the new authority, ' +
    'clients of the old one are rejected, and unused invitations are withdrawn. The command ' +
    'needs an admin, and first waits until all credentials are renewed. It cannot see whether ' +
    'Redis clients have the new tls/ca.pem, so it asks you.';
  static override examples = [
    '<%= config.bin %> authority switch --yes',
    '<%= config.bin %> authority switch --back',
  ];
  static override flags = {
    back: boolean({ description: 'undo the switch', exclusive: ['force'] }),
    force: boolean({ description: 'lock out the credentials that are not renewed' }),
    yes: boolean({ description: 'do not ask whether Redis clients have the new tls/ca.pem' }),
    timeout: rotationTimeoutFlag(),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(AuthoritySwitch);
    const { before, after } = flags.back
      ? await this.take(flags, switchBack)
      : await this.#switch(flags);
    this.output.line(`the nodes present the ${flags.back ? 'old' : 'new'} authority`);
    const withdrawnCount = before?.unusedInvitationCount ?? 0;
    if (withdrawnCount > 0)
      this.output.note(`withdrawn: ${counted(withdrawnCount, 'unused invitation')}`);
    if (!flags.back && after.clientsBehind.length > 0)
      this.output.warn(`locked out, and revoked by finish: ${after.clientsBehind.join(', ')}`);
    // The first rotation after a restore ends the authority that the old hosts trust.
    if (!flags.back && after.isInherited)
      noteRetiringAfterSwitch(this.output, await this.take(flags, readRetiring));
    const next = nextRotationStep(after);
    if (next !== undefined) this.output.note(next);
    const changed = flags.back ? 'switchedBack' : 'switched';
    const outcome = before === undefined ? 'unchanged' : changed;
    this.output.success({ outcome, ...authorityToJson(after) });
  }

  async #switch(flags: StoreFlags & { force: boolean; yes: boolean }): Promise<StepReport> {
    const isForced = flags.force;
    if (!flags.yes) {
      const { phase } = await this.take(flags, (client, options) => {
        return awaitSwitchable(client, { ...options, isForced });
      });
      if (phase?.name === 'both') await this.#confirm();
    }
    return await this.take(flags, (client, options) => {
      return switchAuthority(client, { ...options, isForced });
    });
  }

  async #confirm(): Promise<void> {
    const risk =
      "Redis clients that verify a node's gateway cannot connect after the switch without the new tls/ca.pem";
    if (!canAsk(this.output)) {
      throw new OmnikvError('OMNIKV_USAGE', `there is no terminal to ask on, and ${risk}`, {
        suggestions: [again({ yes: true })],
      });
    }
    if (await ask(`${risk}.\nDo all of them have it? [y/N] `)) return;
    throw new OmnikvError('OMNIKV_INTERRUPTED', 'the answer was not yes, so nothing was switched', {
      suggestions: [omnikv`authority`],
    });
  }
}
