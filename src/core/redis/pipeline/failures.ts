/** Turns a failed request to the cluster into the error that Redis has for the same situation. */

import { OmnikvError, UnknownOutcomeError, type ErrorId } from '../../errors.js';
import type { OperationReply, StatementReply } from '../../kv/operations/replies.js';
import {
  MAX_TRANSACTION_BYTES,
  MAX_TRANSACTION_REPLY_BYTES,
} from '../../kv/model/format-constants.js';
import { replyOfError } from '../../keyspace/model/errors.js';
import { bytesOfText } from '../../codec/byte-string.js';
import { errorReply, type ErrorReply } from '../../keyspace/model/reply.js';

const UNAVAILABLE: ReadonlySet<ErrorId> = new Set([
  'OMNIKV_NO_QUORUM',
  'OMNIKV_NOT_LEADER',
  'OMNIKV_TIMEOUT',
  'OMNIKV_UNREACHABLE',
  'OMNIKV_SHUTTING_DOWN',
  'OMNIKV_PENDING_RECONFIGURATION',
]);

/** These rejections depend on what a request contains, so a part of the request may succeed. */
const DEPENDS_ON_CONTENT: ReadonlySet<ErrorId> = new Set([
  'OMNIKV_TRANSACTION_TOO_LARGE',
  'OMNIKV_QUOTA_EXCEEDED',
  'OMNIKV_DISK_FULL',
  'OMNIKV_NOT_ALLOWED',
  'OMNIKV_UPGRADE_PENDING',
]);

export function dependsOnContent(error: OmnikvError): boolean {
  return DEPENDS_ON_CONTENT.has(error.code);
}

/** Whether a write that failed with this error may have taken effect. */
export function isUnknownOutcome(error: unknown): error is OmnikvError {
  if (error instanceof UnknownOutcomeError) return true;
  return (
    error instanceof OmnikvError &&
    (error.code === 'OMNIKV_PROTOCOL' || error.code === 'OMNIKV_INTERNAL')
  );
}

/** Returns the error for a transaction that changed nothing, for a reason other than its checks. */
export function errorOfUncommitted(reply: OperationReply): OmnikvError {
  if (reply.kind === 'quotaExceeded')
    return new OmnikvError('OMNIKV_QUOTA_EXCEEDED', 'the quota is used up');
  return new OmnikvError(
    'OMNIKV_TRANSACTION_TOO_LARGE',
    `a transaction returns at most ${MAX_TRANSACTION_REPLY_BYTES} bytes of values, and writes at most ${MAX_TRANSACTION_BYTES}`,
  );
}

/** Returns the replies of a transaction, or undefined if a check failed. Throws for other failures. */
export function repliesOf(reply: OperationReply): readonly StatementReply[] | undefined {
  if (reply.kind === 'committed') return reply.replies;
  if (reply.kind === 'checkFailed') return undefined;
  throw errorOfUncommitted(reply);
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
  if (UNAVAILABLE.has(error.code)) {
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
