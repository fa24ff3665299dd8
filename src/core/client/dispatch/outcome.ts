/**
 * Classifies the outcome of a call: success, failure (certainly without effect) or unknown (C4).
 *
 * A rejection means only that *this* attempt was not proposed. The call's protocol state (its
 * `Exchange`) knows whether an earlier attempt may have been. Such a call is "in doubt", and a
 * rejection never fails it: it ends with a response, or with an unknown outcome.
 */

import { OmnikvError, UnknownOutcomeError, type ErrorId } from '../../base/errors.ts';
import type { CallSignal } from './cancellation.ts';

export interface Refusal {
  readonly code: ErrorId;
  readonly message: string;
  /** The id of the leader, or 0 if the server knows of none. */
  readonly leader: number;
}

export type RefusalAction =
  /** Another node may accept the request. */
  | 'askAnother'
  /** The same node may accept the request shortly. */
  | 'askLater'
  /** Retrying will not help. Only a long poll is still offered to the other nodes. */
  | 'fail';

/** What to do with a call that a node did not propose. */
export function actionAfter(code: ErrorId): RefusalAction {
  switch (code) {
    case 'OMNIKV_NOT_LEADER':
    case 'OMNIKV_NO_QUORUM':
    case 'OMNIKV_SHUTTING_DOWN':
    case 'OMNIKV_PENDING_RECONFIGURATION':
    case 'OMNIKV_UNREACHABLE':
    // The node found no leader within the deadline, so the next attempt should go to another node.
    case 'OMNIKV_TIMEOUT':
      return 'askAnother';
    case 'OMNIKV_OVERLOADED':
      return 'askLater';
    default:
      return 'fail';
  }
}

/** Whether the rejection says that there is no leader, or that the leader has no quorum. */
export function isQuorumMissing(refusal: Refusal | undefined): boolean {
  if (refusal === undefined) return false;
  if (refusal.code === 'OMNIKV_NO_QUORUM') return true;
  return refusal.code === 'OMNIKV_NOT_LEADER' && refusal.leader === 0;
}

/**
 * A call that has timed out at a busy leader tries a follower, which sends it back. That redirect must
 * not become its error, or a gateway would report an outage for a command that only waits (G30).
 */
export function causeAfter(earlier: Refusal | undefined, latest: Refusal): Refusal {
  const isRedirect = latest.code === 'OMNIKV_NOT_LEADER' && latest.leader !== 0;
  return isRedirect && earlier?.code === 'OMNIKV_TIMEOUT' ? earlier : latest;
}

export interface Ending {
  readonly isInDoubt: boolean;
  readonly requestId: string | undefined;
  readonly refusal: Refusal | undefined;
  /** Whether the deadline has passed while a large request or response was making progress. */
  readonly isLinkMoving: boolean;
  readonly waitedMs: number;
  readonly nodeCount: number;
  readonly reachableCount: number;
  /** The last connection error, if there was one. */
  readonly connectError: OmnikvError | undefined;
  /** Why the client cannot use the cluster any more. This outranks what a node has said before. */
  readonly lockout: OmnikvError | undefined;
}

const STILL_MOVING =
  ', while data was still crossing a slow link; raise --timeout, or deadlineMs in a program';

/** Returns the error for a call that got no response by its deadline, or that fails early. */
export function errorOf(ending: Ending): OmnikvError {
  if (ending.isInDoubt) return unknownOutcome(ending);
  if (ending.lockout !== undefined) return ending.lockout;
  if (ending.isLinkMoving) {
    const message = `no answer within ${Math.round(ending.waitedMs)} ms${STILL_MOVING}`;
    return new OmnikvError('OMNIKV_TIMEOUT', message);
  }
  if (isQuorumMissing(ending.refusal)) {
    const { reachableCount, nodeCount } = ending;
    return new OmnikvError(
      'OMNIKV_NO_QUORUM',
      `no node leads with a quorum; this client reached ${reachableCount} of ${nodeCount} nodes`,
    );
  }
  if (ending.refusal !== undefined) {
    return new OmnikvError(ending.refusal.code, ending.refusal.message);
  }
  if (ending.reachableCount === 0) return unreachable(ending);
  return new OmnikvError(
    'OMNIKV_TIMEOUT',
    `no answer within ${Math.round(ending.waitedMs)} ms, and nothing was proposed`,
  );
}

/** Returns the error for an aborted call. A write that was sent may still take effect (C4). */
export function abortedError(
  signal: CallSignal | undefined,
  { isInDoubt, requestId }: Pick<Ending, 'isInDoubt' | 'requestId'>,
): OmnikvError {
  const cause: unknown = signal?.reason;
  if (!isInDoubt) {
    return new OmnikvError('OMNIKV_ABORTED', 'the call was aborted, and nothing was changed', {
      cause,
    });
  }
  const message = 'the call was aborted after it had been sent, and its outcome is not known';
  return new UnknownOutcomeError(message, { requestId, cause });
}

function unknownOutcome(ending: Ending): UnknownOutcomeError {
  const { requestId } = ending;
  const cause = ending.isLinkMoving ? STILL_MOVING : '';
  return new UnknownOutcomeError(
    `the request was sent, and its outcome is not known after ${Math.round(ending.waitedMs)} ms${cause}`,
    {
      requestId,
      ...(requestId === undefined
        ? {}
        : { suggestions: [`repeat the command with --request-id ${requestId}`] }),
    },
  );
}

function unreachable(ending: Ending): OmnikvError {
  const { connectError, nodeCount } = ending;
  if (connectError !== undefined && connectError.code !== 'OMNIKV_UNREACHABLE') return connectError;
  const detail = connectError === undefined ? '' : `: ${connectError.message}`;
  return new OmnikvError('OMNIKV_UNREACHABLE', `none of ${nodeCount} nodes answered${detail}`, {
    cause: connectError,
  });
}
