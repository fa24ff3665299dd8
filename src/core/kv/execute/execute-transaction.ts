import { isMet } from '../model/condition.js';
import { MAX_TRANSACTION_REPLY_BYTES } from '../model/format-constants.js';
import type { ReplyTo, Transaction } from '../operations/index.js';
import { isFailure, operationReplyBytes, type StatementReply } from '../operations/replies.js';
import { executeStatement } from './execute-statement.js';
import type { Overlay } from './overlay.js';

/**
 * Runs a transaction on an overlay, which buffers its changes on top of the store. The caller
 * commits the overlay only if the reply is `committed`.
 */
export function executeTransaction(
  overlay: Overlay,
  { checks, statements, onError }: Transaction,
  index: number,
  isHeld: (ticket: number) => boolean,
): ReplyTo<Transaction> {
  for (let at = 0; at < checks.length; at++) {
    const check = checks[at]!;
    const actual = check.kind === 'key' ? overlay.get(check.key) : undefined;
    const passes = check.kind === 'key' ? isMet(check.condition, actual) : isHeld(check.ticket);
    if (!passes) return { kind: 'checkFailed', at, actual };
  }
  const replies: StatementReply[] = [];
  let replyBytes = 0;
  for (const statement of statements) {
    let reply = executeStatement(overlay, statement, index);
    // Only statements that changed nothing return a value, so replacing the reply hides no effect.
    const sizeBytes = operationReplyBytes(reply);
    if (replyBytes + sizeBytes <= MAX_TRANSACTION_REPLY_BYTES) replyBytes += sizeBytes;
    else reply = { kind: 'replyTooLarge' };
    if (onError === 'abort' && isFailure(reply)) {
      return { kind: 'aborted', at: replies.length, reply };
    }
    replies.push(reply);
  }
  return { kind: 'committed', version: index, replies };
}
