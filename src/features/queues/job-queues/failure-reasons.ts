/** Finds the commonest reason among the latest failures of a queue. */

import { arrayOfBytes, type ByteString } from '../../../core/base/codec/byte-string.ts';
import type { JobQueue } from './model/declaration.ts';
import type { MessageReader } from './model/key-reader.ts';

export interface CommonFailure {
  /** One line of the application's text. A `*` stands for the numbers or ids that differ. */
  readonly reason: string;
  readonly count: number;
  /** The number of the failures that were compared. */
  readonly sampledCount: number;
}

const SAMPLED_FAILURES = 20;
const MAX_AGE_MS = 24 * 3_600_000;
const MAX_REASON_BYTES = 200;
/** A UUID, or a word with a digit. Splitting at it leaves the ids at the odd positions. */
const ID = /(\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|\b[a-z_]*\d\w*)/i;
/** The end of a line such as the first of indented JSON. */
const INTRODUCTION = /[[{(:]$/;

/** Of equally common reasons, the latest wins. Null if the library has recorded none lately. */
export async function commonestFailure(
  queue: JobQueue,
  keys: MessageReader,
  nowMs: number,
): Promise<CommonFailure | null> {
  const failures = (await queue.lastFailures?.(SAMPLED_FAILURES, keys)) ?? [];
  const reasons = failures
    .filter(({ atMs = 0 }) => atMs > nowMs - MAX_AGE_MS)
    .sort((a, b) => b.atMs! - a.atMs!)
    .map(({ reason = '' }) => summaryOf(reason));
  const groups = new Map<string, string[][]>();
  for (const reason of reasons.filter((each) => each !== '')) {
    const pieces = reason.split(ID);
    const shape = pieces.filter((_, at) => at % 2 === 0).join('\n');
    groups.getOrInsert(shape, []).push(pieces);
  }
  const [largest] = [...groups.values()].sort((a, b) => b.length - a.length);
  if (largest === undefined) return null;
  const shared = largest[0]!.map((piece, at) =>
    largest.every((each) => each[at] === piece) ? piece : '*',
  );
  return { reason: shared.join(''), count: largest.length, sampledCount: reasons.length };
}

/** Returns the first line, and marks a cut. A line that only introduces the rest is joined with it. */
function summaryOf(reason: ByteString): string {
  // As a stream, the decoder omits a character that the cut has split.
  const start = new TextDecoder().decode(arrayOfBytes(reason.slice(0, MAX_REASON_BYTES)), {
    stream: true,
  });
  const [first = '', ...rest] = start.trim().split(/\s*\n\s*/);
  if (rest.length > 0 && !INTRODUCTION.test(first)) return `${first} …`;
  return [first, ...rest].join(' ') + (reason.length > MAX_REASON_BYTES ? '…' : '');
}
