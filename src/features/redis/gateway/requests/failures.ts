/** Turns a failed request to the cluster into the error that Redis has for the same situation. */

import { OmnikvError, UnknownOutcomeError, type ErrorId } from '../../../../core/base/errors.ts';
import { replyOfError } from '../../engine/model/errors.ts';
import { bytesOfText } from '../../../../core/base/codec/byte-string.ts';
import { errorReply, type ErrorReply } from '../../engine/model/reply.ts';

const UNAVAILABLE: ReadonlySet<ErrorId> = new Set([
  'OMNIKV_NO_QUORUM',
  'OMNIKV_NOT_LEADER',
  'OMNIKV_TIMEOUT',
  'OMNIKV_UNREACHABLE',
  'OMNIKV_SHUTTING_DOWN',
  'OMNIKV_PENDING_RECONFIGURATION',
  // A restored cluster rejects the gateway until it has followed, and a restore moves a node's
  // certificate aside. Workers survive an outage, but an error of another kind ends some of them.
  'OMNIKV_CERTIFICATE',
  'OMNIKV_NO_CREDENTIALS',
  'OMNIKV_WRONG_CLUSTER',
  // A gateway that was upgraded before its nodes waits for them.
  'OMNIKV_UNSUPPORTED_VERSION',
]);

export function isUnavailable(error: OmnikvError): boolean {
  return UNAVAILABLE.has(error.code);
}

/** Whether the request failed only because it waited in a queue. The gateway then sends it again (G30). */
export function isDelayed({ code }: OmnikvError): boolean {
  return code === 'OMNIKV_TIMEOUT' || code === 'OMNIKV_OVERLOADED';
}

/** Whether a write that failed with this error may have taken effect. */
export function isUnknownOutcome(error: unknown): error is OmnikvError {
  if (error instanceof UnknownOutcomeError) return true;
  return (
    error instanceof OmnikvError &&
    (error.code === 'OMNIKV_PROTOCOL' || error.code === 'OMNIKV_INTERNAL')
  );
}

/**
 * The reply to a command that certainly had no effect. An error that is neither an `OmnikvError`
 * nor a `CommandError` is thrown again.
 */
export function replyOfFailure(
  error: unknown,
  { isRead }: { readonly isRead: boolean },
): ErrorReply {
  if (!(error instanceof OmnikvError)) return replyOfError(error);
  if (isUnavailable(error)) {
    return errorReply(
      isRead
        ? "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'."
        : 'NOREPLICAS Not enough good replicas to write.',
    );
  }
  const message = bytesOfText(error.message);
  switch (error.code) {
    case 'OMNIKV_QUOTA_EXCEEDED':
      return errorReply("OOM command not allowed when used memory > 'maxmemory'.");
    case 'OMNIKV_DISK_FULL':
      return errorReply(`MISCONF ${message}`);
    case 'OMNIKV_NOT_ALLOWED':
      return errorReply(`NOPERM ${message}`);
    default:
      return errorReply(`ERR ${error.code} ${message}`);
  }
}
