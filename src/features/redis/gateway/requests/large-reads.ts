/** Fetches the parts of large replies, in bounded memory (G2). */

import { fetchParts, type AnswerPart } from '../../client/large-batches.ts';
import { OmnikvError } from '../../../../core/base/errors.ts';
import { MAX_REDIS_REPLY_BYTES, REDIS_PARTIAL_REPLY_BYTES } from '../../../../core/base/limits.ts';
import { memoryAdvice } from '../model/memory-limits.ts';
import type { Cluster } from './cluster.ts';

export class LargeReads {
  readonly #cluster: Cluster;
  /** A promise for the end of each read in progress, the oldest first. */
  readonly #reads = new Set<Promise<void>>();
  readonly #maxBytes: number;
  #heldBytes = 0;

  constructor(cluster: Cluster, maxBytes: number) {
    this.#maxBytes = maxBytes;
    this.#cluster = cluster;
  }

  /** Resolves to all parts of the answer. Rejects with `OMNIKV_TRANSACTION_TOO_LARGE` beyond the limit. */
  async fetch(firstPart: Uint8Array, firstId: number): Promise<Uint8Array[]> {
    const { promise: ended, resolve: end }: PromiseWithResolvers<void> = Promise.withResolvers();
    this.#reads.add(ended);
    const partialBytes = Math.min(REDIS_PARTIAL_REPLY_BYTES, this.#maxBytes / 4);
    let sizeBytes = 0;
    const fetchPart = async (id: number): Promise<AnswerPart> => {
      // While memory is short, only the oldest read continues, so that one of them ends.
      while (this.#heldBytes > partialBytes && this.#oldest !== ended) {
        await this.#oldest;
      }
      const { bytes, nextId } = await this.#cluster.send({ kind: 'redisMore', id });
      sizeBytes += bytes.length;
      this.#heldBytes += bytes.length;
      if (firstPart.length + sizeBytes > this.#maxBytes) throw replyTooLarge(this.#maxBytes);
      return { bytes, nextId };
    };
    try {
      return await fetchParts({ bytes: firstPart, nextId: firstId }, fetchPart);
    } finally {
      this.#heldBytes -= sizeBytes;
      this.#reads.delete(ended);
      end();
    }
  }

  get #oldest(): Promise<void> | undefined {
    return this.#reads.values().next().value;
  }
}

function replyTooLarge(maxBytes: number): OmnikvError {
  const advice = memoryAdvice(maxBytes, MAX_REDIS_REPLY_BYTES) || '; read a range, or use a scan';
  return new OmnikvError(
    'OMNIKV_TRANSACTION_TOO_LARGE',
    `a reply of omnikv has at most ${maxBytes} bytes${advice}`,
  );
}
