/** Requests whose results a client can do without, if the leader is away or of an older release. */

import type { ByteString } from '../../../base/codec/byte-string.js';
import { OmnikvError } from '../../../base/errors.js';
import type { UnitResult } from '../../../logic/redis-commands/batch/results.js';
import type { Scheduler } from '../../../io/platform/ports/index.js';

/** About as long as an election takes. */
const WAIT_MS = 1_000;

/** Resolves to the encoded reply, or to undefined if the request or its command has failed. */
export async function optionalReply(
  request: Promise<{ readonly result: UnitResult }>,
): Promise<ByteString | undefined> {
  try {
    const { result } = await request;
    return result.kind === 'reply' && !result.reply.startsWith('-') ? result.reply : undefined;
  } catch (error) {
    if (error instanceof OmnikvError) return undefined;
    throw error;
  }
}

/** Resolves to undefined if the work takes longer than a client should wait for it. It then goes on. */
export function briefly<T>(scheduler: Scheduler, work: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = scheduler.after(WAIT_MS, () => resolve(undefined));
    void work.then(resolve, reject).finally(() => timer.cancel());
  });
}

/** Decodes a reply that is a bulk string. Returns undefined for any other. */
export function bulkOf(reply: ByteString | undefined): ByteString | undefined {
  if (reply === undefined || !/^\$\d/.test(reply)) return undefined;
  return reply.slice(reply.indexOf('\r\n') + 2, -2);
}

/** Decodes a reply that is an integer. Returns undefined for any other. */
export function integerReplyOf(reply: ByteString | undefined): number | undefined {
  return reply?.startsWith(':') === true ? Number(reply.slice(1)) : undefined;
}
