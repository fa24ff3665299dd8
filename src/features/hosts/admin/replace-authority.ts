/**
 * Takes all steps of a rotation of the certificate authority. The log holds the progress, so a
 * repeated call continues wherever an earlier call or a single step has stopped.
 *
 * The new key is saved before any node presents it. Whenever the hosts are lost, the operator
 * therefore has a copy of the authority that the clients use.
 */

import { advice, again, omnikv } from '../../../core/base/advice/index.ts';
import { errorIdOf, OmnikvError } from '../../../core/base/errors.ts';
import type { PublicAuthority } from '../../../core/store/kv/model/authority.ts';
import type { Client } from '../../../core/client/index.ts';
import {
  awaitSwitchable,
  finishRotation,
  readAuthorityOverview,
  RENEWAL_ADVICE,
  rotateAuthority,
  switchAuthority,
  type AuthorityOverview,
  type StepOptions,
  type StepReport,
} from './rotate-authority.ts';

export interface ReplaceOptions extends StepOptions {
  /** Locks out the credentials that are not renewed in time. */
  readonly isForced: boolean;
  /** Must have stored the key when it resolves. A repeated call may save the same authority again. */
  readonly save: (next: PublicAuthority) => Promise<void>;
  /** Throws unless the operator agrees. `hasBegun` says that this call has begun the rotation. */
  readonly confirmSwitch: (overview: AuthorityOverview, hasBegun: boolean) => Promise<void>;
  readonly confirmFinish: (overview: AuthorityOverview) => Promise<void>;
}

export async function replaceAuthority(
  client: Client,
  options: ReplaceOptions,
): Promise<StepReport> {
  const begun = await rotateAuthority(client, options);
  const awaitNodes = () => awaitSwitchable(client, { ...options, isForced: true });
  const next = (await awaitNodes()).phase!.next!;
  await options.save(next);
  const requireSafe = (overview: AuthorityOverview): AuthorityOverview => {
    if (overview.phase?.next?.id !== next.id) throw changedMeanwhile();
    if (overview.clientsBehind.length > 0 && !options.isForced) throw notRenewed(overview);
    return overview;
  };

  // Gateways and archivers need a few seconds to renew, so even a forced call waits for them.
  const ready = await awaitSwitchable(client, { ...options, isForced: false }).catch(
    (error: unknown) => {
      if (errorIdOf(error) !== 'OMNIKV_ROTATION_PENDING') throw error;
      return awaitNodes();
    },
  );
  if (requireSafe(ready).phase!.name === 'both') {
    await options.confirmSwitch(ready, begun.before !== undefined);
    requireSafe(await readAuthorityOverview(client));
  }
  const { after: switched } = await switchAuthority(client, options);
  await options.confirmFinish(requireSafe(switched));
  requireSafe(await readAuthorityOverview(client));
  return await finishRotation(client, options);
}

function changedMeanwhile(): OmnikvError {
  const message = 'another command has finished or restarted the rotation meanwhile';
  return new OmnikvError('OMNIKV_ROTATION_PENDING', message, { suggestions: [omnikv`authority`] });
}

function notRenewed({ phase, clientsBehind }: AuthorityOverview): OmnikvError {
  const names = clientsBehind.join(', ');
  const back = advice`Let the nodes accept them again: ${omnikv`authority switch --back`}`;
  return new OmnikvError(
    'OMNIKV_ROTATION_PENDING',
    `the rotation stays open, because it would lock out these credentials: ${names}`,
    {
      suggestions: [
        ...(phase?.name === 'switched' ? [back] : []),
        ...RENEWAL_ADVICE,
        advice`Then continue: ${again()}`,
        advice`Or lock them out, and revoke them: ${again({ force: true })}`,
      ],
    },
  );
}
