/** The replies of the state machine. Sessions store them, so snapshots contain them too. */

import type { Denial, Offer } from '../model/access.ts';
import { utf8ByteLength } from '../../../base/text.ts';
import type { Expiry } from '../model/expiry.ts';
import type { TicketState } from '../model/ticket.ts';
import { valueSizeBytes, type VersionedValue } from '../model/value.ts';

/** The replies of a statement that failed and changed nothing. */
export type StatementFailure =
  /** `actual` is what the key holds; it is undefined if the key does not exist. */
  | { readonly kind: 'conditionFailed'; readonly actual: VersionedValue | undefined }
  | { readonly kind: 'notANumber' }
  | { readonly kind: 'overflow' }
  | { readonly kind: 'underflow' }
  /**
   * The values that the transaction returns would exceed `MAX_TRANSACTION_REPLY_BYTES`, or those
   * that it copies would take it beyond `MAX_TRANSACTION_BYTES`.
   */
  | { readonly kind: 'replyTooLarge' }
  | { readonly kind: 'quotaExceeded' };

/** A `version` is the key's version after the statement. */
export type StatementReply =
  | { readonly kind: 'stored'; readonly version: number }
  | { readonly kind: 'deleted'; readonly count: number }
  | { readonly kind: 'number'; readonly value: bigint; readonly version: number }
  | { readonly kind: 'swapped'; readonly version: number }
  | { readonly kind: 'touched'; readonly exists: boolean }
  | { readonly kind: 'found'; readonly actual: VersionedValue | undefined; readonly expiry: Expiry }
  /**
   * `ttlMs` is the time left when the replicated time last advanced; undefined if the key has no
   * TTL.
   */
  | {
      readonly kind: 'guarded';
      readonly isMet: boolean;
      readonly exists: boolean;
      readonly ttlMs: number | undefined;
    }
  /** The signed result of `add`. */
  | { readonly kind: 'integer'; readonly value: bigint }
  /**
   * An earlier `guard` statement that was not met, or a failed `add`, kept the statement from
   * running.
   */
  | { readonly kind: 'skipped' }
  | StatementFailure;

/**
 * The operation names a key that holds a Redis collection, and changed nothing. Clients get a
 * rejection instead of this reply, which released ones cannot decode.
 */
export interface WrongType {
  readonly kind: 'wrongType';
  readonly key: string;
  /** The name that Redis's TYPE gives. */
  readonly type: string;
}

export type OperationReply =
  | StatementReply
  | WrongType
  /** `version` is the index of the entry, and `replies` has one reply for each statement. */
  | {
      readonly kind: 'committed';
      readonly version: number;
      readonly replies: readonly StatementReply[];
    }
  /**
   * Check number `at`, counted from 0, failed. `actual` is undefined for a check that a lock is
   * held.
   */
  | {
      readonly kind: 'checkFailed';
      readonly at: number;
      readonly actual: VersionedValue | undefined;
    }
  /** Statement number `at`, counted from 0, failed, and the transaction changed nothing. */
  | { readonly kind: 'aborted'; readonly at: number; readonly reply: StatementFailure }
  /**
   * The lock was free. `ticket` identifies the client's place in the lock's queue, and is also its
   * fencing token.
   */
  | { readonly kind: 'held'; readonly ticket: number }
  /** `ahead` counts the tickets that were waiting already. */
  | { readonly kind: 'waiting'; readonly ticket: number; readonly ahead: number }
  | { readonly kind: 'busy' }
  /** The lock has tickets with another limit. */
  | { readonly kind: 'limitDiffers'; readonly limit: number }
  | { readonly kind: 'tooManyTickets' }
  | { readonly kind: 'renewed'; readonly states: readonly TicketState[] }
  | { readonly kind: 'released'; readonly count: number }
  | { readonly kind: 'quotaSet'; readonly usedBytes: number }
  /** The encoded result of a command for a user's machine. */
  | { readonly kind: 'applied'; readonly result: string }
  /** The machine threw, and its state is unchanged. */
  | { readonly kind: 'threw'; readonly message: string }
  /** Like `threw`, from feature level 10 on. `thrown` is the encoded description of what `apply` threw. */
  | { readonly kind: 'threwValue'; readonly message: string; readonly thrown: string }
  /** `isAccepted` is false if another data directory has the node's id. */
  | { readonly kind: 'enrolled'; readonly isAccepted: boolean }
  /** The answer to a batch of Redis commands, which only a gateway interprets. */
  | { readonly kind: 'redisResults'; readonly results: Uint8Array }
  | { readonly kind: 'accessChanged' }
  | { readonly kind: 'reserved'; readonly pid: number }
  | { readonly kind: 'accessDenied'; readonly reason: Denial }
  /** `serial` is that of the certificate to issue. `pid` is a new node's id, or 0 for a client. */
  | {
      readonly kind: 'redeemed';
      readonly offer: Offer;
      readonly serial: number;
      readonly pid: number;
    };

export type CommandReply =
  | { readonly kind: 'configured' }
  | { readonly kind: 'registered'; readonly sessionId: number }
  | { readonly kind: 'executed'; readonly reply: OperationReply }
  | { readonly kind: 'stale' }
  | { readonly kind: 'gap' }
  | { readonly kind: 'sessionExpired' }
  | { readonly kind: 'requestExpired' };

const IS_FAILURE: Record<StatementReply['kind'], boolean> = {
  stored: false,
  deleted: false,
  number: false,
  swapped: false,
  touched: false,
  found: false,
  guarded: false,
  integer: false,
  skipped: false,
  conditionFailed: true,
  notANumber: true,
  overflow: true,
  underflow: true,
  replyTooLarge: true,
  quotaExceeded: true,
};

export function wrongTypeIn(reply: CommandReply): WrongType | undefined {
  return reply.kind === 'executed' && reply.reply.kind === 'wrongType' ? reply.reply : undefined;
}

export function isFailure(reply: StatementReply): reply is StatementFailure {
  return IS_FAILURE[reply.kind];
}

/**
 * An upper bound for the encoding of one element of a list in a reply. It affects which replies are
 * evicted, so it must never change.
 */
const ELEMENT_BYTES = 32;

/**
 * The part of a reply's size that is not constant. It bounds the memory of stored replies and the
 * size of snapshot chunks, and decides evictions, so it must never change.
 */
export function replySizeBytes(reply: CommandReply | undefined): number {
  return reply?.kind === 'executed' ? operationReplyBytes(reply.reply) : 0;
}

export function operationReplyBytes(reply: OperationReply): number {
  switch (reply.kind) {
    case 'conditionFailed':
    case 'checkFailed':
    case 'found':
      return reply.actual === undefined ? 0 : valueSizeBytes(reply.actual.value);
    case 'aborted':
      return operationReplyBytes(reply.reply);
    case 'committed':
      return reply.replies.reduce(
        (sum, each) => sum + ELEMENT_BYTES + operationReplyBytes(each),
        0,
      );
    case 'applied':
      return utf8ByteLength(reply.result);
    case 'threw':
      return utf8ByteLength(reply.message);
    case 'threwValue':
      return utf8ByteLength(reply.message) + utf8ByteLength(reply.thrown);
    case 'redisResults':
      return reply.results.length;
    case 'renewed':
      return reply.states.length * ELEMENT_BYTES;
    default:
      return 0;
  }
}
