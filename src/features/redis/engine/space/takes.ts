/**
 * Remembers the elements that workers have recently taken out of queues. Each take opens a credit in
 * the reserve of a full store, for the worker's record of the element (G25).
 *
 * Every node notes the takes in the entries that it applies, whether or not the store is full. A
 * credit therefore exists if the store fills up, or the leader changes, between a pop and its record.
 * Noting a take only keeps its replies, which are examined once the store is full. When later
 * takes displace it, the credit of its ids moves to `OlderCredits`.
 */

import { readByteString, type ByteString } from '../../../../core/base/codec/byte-string.ts';
import { RESERVE_CREDIT_MS, RESERVE_CREDIT_BYTES } from '../../../../core/base/limits.ts';
import { idCandidatesIn, jobIdsOf, SEARCHED_BYTES } from './job-ids.ts';
import { OlderCredits, type NamedWrite } from './older-credits.ts';

export interface Take {
  readonly ids: ReadonlySet<string>;
  readonly creditBytes: number;
  /** What the writes that name one of `ids` may still add. */
  namedBytes: number;
  /** What all other writes may still add. They have their own sum, so that they cannot rob a worker. */
  unnamedBytes: number;
  /** The space that is promised to a record that has not come yet. */
  heldBytes: number;
  /** How many of the elements may still be put into a queue again. */
  requeueCount: number;
}

/** The takes of one log entry. */
export interface Taken {
  /** The replies, or both ends of large ones. */
  readonly replies: Uint8Array;
  /** The size of the whole replies. */
  readonly sizeBytes: number;
  readonly count: number;
  /** See `OlderCredit.source`. */
  readonly source: number;
  readonly atMs: number;
  /** How long space is held for the records. */
  readonly holdMs: number;
}

interface Noted extends Taken {
  /** Undefined until the replies are examined. */
  take: Take | undefined;
}

/** A unit on a full store is compared with each of these takes, so they must be few. */
const MAX_NOTED = 1_024;
const MAX_NOTED_BYTES = 8 * 1_024 * 1_024;
/** A take of this size outlasts smaller ones, whose credits together may not cover its record. */
const LARGE_TAKE_BYTES = 256 * 1_024;
const MAX_LARGE_TAKES = 64;
const DOLLAR = 0x24;
/** The longest head of a bulk string: a dollar sign, ten digits and CRLF. */
const BULK_HEAD_BYTES = 13;
/** A job may fail after a long run, and Sidekiq has no copy of it until it has stored the retry. */
const NAMED_CREDIT_MS = 3_600_000;
const MAX_CREDITED_COUNT = 256;
const BULK_STRING = /\$\d+\r\n/;

/** Whether a reply has an element, and not only a number as that of LREM or XACK. */
export function handsOut(reply: ByteString): boolean {
  return BULK_STRING.test(reply);
}

/** A dollar sign alone may be a null reply, or a byte of the encoded index. */
function hasBulkString(bytes: Uint8Array): boolean {
  for (let at = bytes.indexOf(DOLLAR); at >= 0; at = bytes.indexOf(DOLLAR, at + 1)) {
    const to = Math.min(at + BULK_HEAD_BYTES, bytes.length);
    if (handsOut(readByteString(bytes, at, to))) return true;
  }
  return false;
}

/** `sizeBytes` is that of the replies, which may be more than the elements, as in Dramatiq. */
export function creditOf(sizeBytes: number, count: number): number {
  return 2 * sizeBytes + Math.min(count, MAX_CREDITED_COUNT) * RESERVE_CREDIT_BYTES;
}

export function takeOf(replies: readonly ByteString[], sizeBytes: number, count: number): Take {
  const creditBytes = creditOf(sizeBytes, count);
  return {
    ids: jobIdsOf(replies),
    creditBytes,
    namedBytes: creditBytes,
    unnamedBytes: creditBytes,
    heldBytes: 2 * sizeBytes,
    requeueCount: count,
  };
}

export class Takes {
  readonly #noted: Noted[] = [];
  #notedBytes = 0;
  #older: OlderCredits | undefined;

  note({ replies, sizeBytes, count, source, atMs, holdMs }: Taken): void {
    const ends = endsOf(replies);
    if (!hasBulkString(ends)) return;
    this.#noted.push({ atMs, holdMs, count, source, sizeBytes, replies: ends, take: undefined });
    this.#notedBytes += ends.length;
    this.#forget(atMs);
  }

  /** The takes whose credit is open, oldest first. */
  open(nowMs: number): Take[] {
    this.#forget(nowMs);
    const takes: Take[] = [];
    for (const noted of this.#noted) {
      noted.take ??= takeOf([readByteString(noted.replies)], noted.sizeBytes, noted.count);
      if (nowMs - noted.atMs >= noted.holdMs) noted.take.heldBytes = 0;
      const isRecent = nowMs - noted.atMs < RESERVE_CREDIT_MS;
      if (!isRecent) noted.take.unnamedBytes = 0;
      if (isRecent || noted.take.ids.size > 0) takes.push(noted.take);
    }
    return takes;
  }

  /** Spends the credit of takes that `open` no longer returns. */
  spendOlder(write: NamedWrite, nowMs: number): boolean {
    return this.#older?.spend(write, nowMs) ?? false;
  }

  #forget(nowMs: number): void {
    const noted = this.#noted;
    while (noted.length > 0) {
      const isTooMany = noted.length > MAX_NOTED || this.#notedBytes > MAX_NOTED_BYTES;
      if (!isTooMany && nowMs - noted[0]!.atMs < NAMED_CREDIT_MS) return;
      const at = noted.findIndex(
        (each, rank) => rank === MAX_LARGE_TAKES || !isLargeAndRecent(each, nowMs),
      );
      const oldest = at > 0 ? noted.splice(at, 1)[0]! : noted.shift()!;
      this.#notedBytes -= oldest.replies.length;
      this.#keepIds(oldest, nowMs);
    }
  }

  #keepIds({ take, replies, sizeBytes, count, source, atMs }: Noted, nowMs: number): void {
    const endMs = atMs + NAMED_CREDIT_MS;
    if (endMs <= nowMs) return;
    const namedBytes = take?.namedBytes ?? creditOf(sizeBytes, count);
    const credit = { source, endMs, namedBytes, mayRequeue: take?.requeueCount !== 0 };
    for (const id of take?.ids ?? jobIdsOf(idCandidatesIn(replies)))
      (this.#older ??= new OlderCredits()).add(id, credit, nowMs);
  }
}

function isLargeAndRecent({ sizeBytes, atMs }: Noted, nowMs: number): boolean {
  return sizeBytes >= LARGE_TAKE_BYTES && nowMs - atMs < RESERVE_CREDIT_MS;
}

function endsOf(bytes: Uint8Array): Uint8Array {
  if (bytes.length <= 2 * SEARCHED_BYTES) return bytes;
  const ends = new Uint8Array(2 * SEARCHED_BYTES);
  ends.set(bytes.subarray(0, SEARCHED_BYTES));
  ends.set(bytes.subarray(-SEARCHED_BYTES), SEARCHED_BYTES);
  return ends;
}
