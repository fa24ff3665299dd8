/**
 * Asks the nodes that an invitation names for a certificate, until one of them issues it or rejects
 * the invitation, or the timeout expires.
 */

import {
  pskNameOf,
  type InvitationToken,
  type RedeemRequest,
  type Welcome,
} from '../certificates/index.ts';
import { errorIdOf, OmnikvError, type ErrorId } from '../../../core/base/errors.ts';
import { nowMs, realScheduler, sleep } from '../../../core/base/platform/node/real-time.ts';
import { PORT_SERVICES } from '../port-services/index.ts';
import type { callWithPsk } from '../port/psk-call.ts';
import { isTransient } from '../renewal/error-kinds.ts';
import type { OnStep } from '../../../core/admin/nodes/managed-cluster.ts';
import { waitNotice } from '../../../core/admin/nodes/wait-notice.ts';

const RETRY_MS = 200;

/** These errors prove that an attempt did not redeem the invitation. After others, it may have. */
const REJECTIONS: ReadonlySet<ErrorId | undefined> = new Set([
  'OMNIKV_ACCESS_UNCHANGED',
  'OMNIKV_CERTIFICATE',
  'OMNIKV_INVITATION_REJECTED',
  'OMNIKV_UNKNOWN_NODE',
  'OMNIKV_USAGE',
]);

export interface RedeemOptions {
  readonly timeoutMs: number;
  /** Called for each failed attempt that may have redeemed the invitation nevertheless. */
  readonly onDoubt: () => void;
  readonly callNode: typeof callWithPsk;
  readonly onStep?: OnStep | undefined;
}

/** A repeated request with the same key gets the same identity, so retrying is safe. */
export async function redeemInvitation(
  { seeds, id, key }: InvitationToken,
  redemption: RedeemRequest,
  { timeoutMs, onDoubt, callNode, onStep }: RedeemOptions,
): Promise<Welcome> {
  const service = PORT_SERVICES.redemption;
  const call = { name: pskNameOf(id), key, request: service.request.encode(redemption) };
  const untilMs = nowMs() + timeoutMs;
  const notice = waitNotice(onStep);
  for (;;) {
    const errors: OmnikvError[] = [];
    for (const endpoint of seeds) {
      try {
        return service.response.decode(
          await callNode({ ...call, endpoint, scheduler: realScheduler }),
        );
      } catch (error) {
        if (!REJECTIONS.has(errorIdOf(error))) onDoubt();
        if (!(error instanceof OmnikvError)) throw error;
        // A node of another cluster may have taken over one of the addresses.
        if (!isTransient(error.code) && error.code !== 'OMNIKV_CERTIFICATE') throw error;
        errors.push(error);
      }
    }
    const reasons = errors.map(({ message }) => message).join('; ');
    const transient = errors.filter(({ code }) => isTransient(code));
    if (transient.length === 0) {
      throw new OmnikvError('OMNIKV_INVITATION_REJECTED', errors[0]!.message);
    }
    if (nowMs() >= untilMs) {
      throw new OmnikvError('OMNIKV_UNREACHABLE', `no node redeemed the invitation: ${reasons}`, {
        suggestions: [
          'Check that the cluster has a leader and that this host reaches its port. The same command can then be repeated.',
        ],
      });
    }
    notice(reasons);
    await sleep(RETRY_MS);
  }
}
