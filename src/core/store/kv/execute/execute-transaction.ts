import { isMet } from '../model/condition.ts';
import { MAX_TRANSACTION_BYTES, MAX_TRANSACTION_REPLY_BYTES } from '../model/format-constants.ts';
import { valueSizeBytes } from '../model/value.ts';
import type { ReplyTo, Statement, Transaction } from '../operations/index.ts';
import { isFailure, operationReplyBytes, type StatementReply } from '../operations/replies.ts';
import { transactionSizeBytes } from '../operations/transaction.ts';
import { executeStatement } from './execute-statement.ts';
import type { KeySpace } from '../model/key-space.ts';

/** What a transaction depends on, besides the keys. */
export interface EntryContext {
  /** The index of the log entry. */
  readonly index: number;
  /** The replicated time, as of the last log entry that advanced it. */
  readonly nowMs: number;
  readonly isHeld: (ticket: number) => boolean;
}

const SKIPPED: StatementReply = { kind: 'skipped' };
const TOO_LARGE = { kind: 'replyTooLarge' } as const;

/**
 * Runs a transaction on an overlay, which buffers its changes on top of the store. The caller must
 * discard the overlay if the reply is `aborted`.
 */
export function executeTransaction(
  overlay: KeySpace,
  transaction: Transaction,
  { index, nowMs, isHeld }: EntryContext,
): ReplyTo<Transaction> {
  const { checks, statements, onError } = transaction;
  for (let at = 0; at < checks.length; at++) {
    const check = checks[at]!;
    const actual = check.kind === 'key' ? overlay.get(check.key) : undefined;
    const passes = check.kind === 'key' ? isMet(check.condition, actual) : isHeld(check.ticket);
    if (!passes) return { kind: 'checkFailed', at, actual };
  }
  const replies: StatementReply[] = [];
  let replyBytes = 0;
  let writtenBytes: number | undefined;
  while (replies.length < statements.length) {
    const at = replies.length;
    const statement = statements[at]!;
    if (statement.kind === 'copy') {
      // A copied value counts as if the entry contained it, so that the changes fit a watch
      // response. Exceeding the limit aborts the transaction, whatever `onError` says.
      const source = overlay.get(statement.from);
      writtenBytes ??= transactionSizeBytes(transaction);
      writtenBytes += source === undefined ? 0 : valueSizeBytes(source.value);
      if (writtenBytes > MAX_TRANSACTION_BYTES) return { kind: 'aborted', at, reply: TOO_LARGE };
    }
    let reply = executeStatement(overlay, statement, index, nowMs);
    // Only statements that changed nothing return a value, so replacing the reply hides no effect.
    const sizeBytes = operationReplyBytes(reply);
    if (replyBytes + sizeBytes <= MAX_TRANSACTION_REPLY_BYTES) replyBytes += sizeBytes;
    else reply = TOO_LARGE;
    const aborts =
      onError === 'abort' || (statement.kind === 'read' && statement.isRequired === true);
    if (aborts && isFailure(reply)) return { kind: 'aborted', at, reply };
    replies.push(reply);
    const end = Math.min(replies.length + skipCountOf(statement, reply), statements.length);
    while (replies.length < end) replies.push(SKIPPED);
  }
  return { kind: 'committed', version: index, replies };
}

function skipCountOf(statement: Statement, reply: StatementReply): number {
  if (statement.kind !== 'guard' && statement.kind !== 'add') return 0;
  return reply.kind === 'integer' || (reply.kind === 'guarded' && reply.isMet)
    ? 0
    : statement.skips;
}
