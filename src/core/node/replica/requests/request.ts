/**
 * The types of a client's request inside the replica, and helpers to answer it.
 *
 * Unless the replica has stopped or failed, each request is answered exactly once, by the code that
 * removes it from its last queue. The answer is a result, `refused` (the wire name for "rejected,
 * certainly not applied") or unknown (C4).
 */

import { MAX_TRANSFER_MS } from '../../../base/limits.ts';
import type { Actor } from '../../../base/audit.ts';
import type { ErrorId } from '../../../base/errors.ts';
import type {
  ClientCommand,
  ClientRequestBody,
  ServerReplyBody,
} from '../../../store/wire/client-messages.ts';
import type { RequestFor } from '../../../store/wire/requests.ts';

/**
 * Sends responses to the source of a request: a client, a peer that relayed it, or this node
 * itself. A closed connection discards them.
 */
export interface ReplySink {
  /** True once the client has disconnected, so that its long polls can be dropped. */
  readonly isClosed?: boolean;
  /** The client, if this node holds its connection. */
  readonly actor?: Actor | undefined;
  reply(requestId: number, body: ServerReplyBody): void;
}

export interface Waiter {
  readonly sink: ReplySink;
  readonly requestId: number;
  readonly arrivedAtMs: number;
  readonly deadlineAtMs: number;
}

/**
 * A request that a node holds until the state changes: a watch, a lock waiter, or a Redis gateway's
 * request for events.
 */
export interface LongPoll extends Waiter {
  /** When the request is answered even if nothing has changed. */
  readonly endsAtMs: number;
}

/** Holds the long polls of one kind, and answers each of them once. */
export interface LongPollQueue<Body extends RequestFor<'longPolls'>> {
  /** The number of requests that have no response yet. */
  readonly count: number;
  /** Rejects the request if the queue is full. See `ClientRequest.serial`. */
  submit(waiter: Waiter, body: Body, serial: number | undefined): void;
  /**
   * Answers the requests that are due. The state must be readable. `snapshotIdx` is the index of
   * the last snapshot that the node has started to write.
   */
  answer(nowMs: number, snapshotIdx: number): void;
  rejectAll(refusal: Refusal): void;
}

export function hasWaitEnded({ endsAtMs, sink }: LongPoll, nowMs: number): boolean {
  return endsAtMs <= nowMs || sink.isClosed === true;
}

export interface Proposal extends Waiter {
  readonly command: ClientCommand;
  /** The command as a log entry. */
  readonly entry: Uint8Array;
  readonly sizeBytes: number;
  /** Retries of this request that arrived while it was pending. */
  duplicates: Waiter[] | undefined;
  /** The next pending proposal of the same session. */
  nextOfSession: Proposal | undefined;
  /** Whether the proposal has left the pending table, because it was answered or timed out. */
  isSettled: boolean;
}

export interface Read extends Waiter {
  readonly body: RequestFor<'reader'>;
  /** See `ClientRequest.serial`. */
  readonly serial?: number | undefined;
}

/** The memory that a key in a list takes besides its characters. */
const LISTED_KEY_BYTES = 24;

/**
 * Estimates the memory of the keys in a read, at one byte per character. Returns 0 for all other
 * requests.
 */
export function keyBytesOf(body: ClientRequestBody): number {
  if (body.kind === 'get') return body.key.length;
  if (body.kind === 'redisRead') return body.batch.length;
  if (body.kind === 'redisUpload') return body.bytes.length;
  if (body.kind === 'locks' || body.kind === 'rows') return body.prefix.length;
  if (body.kind === 'getMany') {
    return body.keys.reduce((sum, key) => sum + LISTED_KEY_BYTES + key.length, 0);
  }
  if (body.kind !== 'scan') return 0;
  const { prefix, from = '', to = '' } = body.range;
  return prefix.length + from.length + to.length;
}

export interface Refusal {
  readonly code: ErrorId;
  readonly message: string;
  /** The pid of the node that the client should try next, or 0 if it is unknown. */
  readonly leader: number;
}

export function refuse(waiter: Waiter, refusal: Refusal): void {
  const { code, message, leader } = refusal;
  waiter.sink.reply(waiter.requestId, { kind: 'refused', code, message, leader });
}

export function answerUnknown(waiter: Waiter, message: string): void {
  waiter.sink.reply(waiter.requestId, { kind: 'unknown', message });
}

export const SHUTTING_DOWN: Refusal = {
  code: 'OMNIKV_SHUTTING_DOWN',
  message: 'the node is stopping',
  leader: 0,
};

/** Valid only for requests that were never proposed, as it promises that nothing changed (C6). */
export const DEADLINE_PASSED: Refusal = {
  code: 'OMNIKV_TIMEOUT',
  message: 'the deadline passed before the request was proposed',
  leader: 0,
};

/** Sending a smaller write again costs little, even on a slow link. */
const LARGE_WRITE_BYTES = 64 * 1_024;

/**
 * Whether a proposed write outlasts its deadline, because a slow link to a peer has made progress at
 * `movedAtMs`. After an "unknown", the client would only upload the whole write again (R14).
 */
export function isStillTravelling(
  { sizeBytes, arrivedAtMs, deadlineAtMs }: Waiter & { readonly sizeBytes: number },
  nowMs: number,
  movedAtMs: number,
): boolean {
  if (sizeBytes < LARGE_WRITE_BYTES || nowMs - arrivedAtMs > MAX_TRANSFER_MS) return false;
  return nowMs - movedAtMs < deadlineAtMs - arrivedAtMs;
}
