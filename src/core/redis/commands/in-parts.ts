/**
 * Reads and deletes more keys than one request can carry, with several requests. Session stores
 * pass every key of a SCAN to one MGET or DEL, so a request's limits must not fail these commands.
 */

import { OmnikvError, UnknownOutcomeError } from '../../errors.js';
import { valueSizeBytes } from '../../kv/model/value.js';
import type { Statement } from '../../kv/operations/index.js';
import type { StatementReply } from '../../kv/operations/replies.js';
import { MAX_KEYS_PER_DELETE, MAX_KEYS_PER_READ, MAX_REDIS_REPLY_BYTES } from '../../limits.js';
import { bytesOfText } from '../../codec/byte-string.js';
import { CommandError, LimitError } from '../../keyspace/model/errors.js';
import { readStep, type Backend, type ReplyBuilder, type Step } from './plan.js';
import { replyOfRead } from './statements.js';

/** A step with one statement for each key, which is divided if it is too large. */
export function readInParts(
  keys: readonly string[],
  statementOf: (key: string) => Statement,
  reply: ReplyBuilder,
): Step {
  const statements = keys.map(statementOf);
  const omitsValues = statements[0]!.kind !== 'read';
  return readStep(statements, reply, async (backend) => {
    const replies: StatementReply[] = [];
    let sizeBytes = 0;
    let count = MAX_KEYS_PER_READ;
    while (replies.length < keys.length) {
      const part = keys.slice(replies.length, replies.length + count);
      try {
        const consistency = 'linearizable';
        const { found } = await backend.send({
          kind: 'getMany',
          keys: part,
          consistency,
          omitsValues,
        });
        for (const each of found) {
          if (each !== undefined) sizeBytes += valueSizeBytes(each.value);
          replies.push(replyOfRead(statements[replies.length]!, each));
        }
      } catch (error) {
        if (!isTooLarge(error) || part.length === 1) throw error;
        count = Math.ceil(part.length / 2);
      }
      checkReplySize(sizeBytes);
    }
    return reply(replies, 0);
  });
}

export function checkReplySize(sizeBytes: number): void {
  if (sizeBytes <= MAX_REDIS_REPLY_BYTES) return;
  throw new LimitError(`a reply of omnikv has at most ${MAX_REDIS_REPLY_BYTES} bytes`);
}

export function isTooLarge(error: unknown): boolean {
  return error instanceof OmnikvError && error.code === 'OMNIKV_TRANSACTION_TOO_LARGE';
}

/** Deletes the keys of each page, and returns how many existed. */
export async function deleteInParts(
  backend: Backend,
  pages: AsyncIterable<readonly string[]> | Iterable<readonly string[]>,
): Promise<number> {
  let count = 0;
  try {
    for await (const page of pages) {
      for (let at = 0; at < page.length; at += MAX_KEYS_PER_DELETE) {
        const keys = page.slice(at, at + MAX_KEYS_PER_DELETE);
        const reply = await backend.send({ kind: 'delete', keys });
        if (reply.kind === 'deleted') count += reply.count;
      }
    }
  } catch (error) {
    if (count === 0 || !(error instanceof OmnikvError) || error instanceof UnknownOutcomeError)
      throw error;
    // The usual error would say that nothing has happened.
    throw new CommandError(
      `ERR omnikv deleted ${count} keys and then stopped: ${bytesOfText(error.message)}`,
    );
  }
  return count;
}
