/**
 * Keeps this gateway's numbers of subscribers in the replicated state, where PUBLISH and PUBSUB add up
 * those of all gateways. The record has a TTL, so the subscribers of a gateway that died stop counting.
 */

import { Buffer } from 'node:buffer';

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { OmnikvError } from '../../../../core/base/errors.ts';
import { lastAnswerOf } from '../../engine/batch/answers.ts';
import { HIDDEN } from '../../engine/batch/hidden-commands.ts';
import type { TopicKind } from '../../engine/commands/pubsub.ts';
import {
  DEFAULT_COMMAND_TIMEOUT_MS,
  REDIS_BATCH_BYTES,
  REDIS_SUBSCRIBERS_TTL_MS,
} from '../../../../core/base/limits.ts';
import type { Clock } from '../../../../core/base/platform/ports/index.ts';
import { commandUnit, GATEWAY } from '../model/units.ts';
import type { Batcher } from '../requests/batcher.ts';
import type { Cluster } from '../requests/cluster.ts';
import { isUnavailable } from '../requests/failures.ts';

/** A record of this age may expire before a request that starts now has ended. */
const STALE_MS = REDIS_SUBSCRIBERS_TTL_MS - DEFAULT_COMMAND_TIMEOUT_MS - 1_000;

/** A channel or a pattern. */
export interface CountedTopic {
  readonly kind: TopicKind;
  readonly name: ByteString;
  readonly count: number;
}

export class SubscriberCounts {
  /** Why the last write failed, if the reason was a missing quorum. */
  outage: OmnikvError | undefined;
  readonly #clock: Clock;
  /** When the last write that the cluster answered began. */
  #writtenAtMs = -Infinity;
  readonly #batcher: Batcher;
  readonly #id: string;
  readonly #allTopics: () => Iterable<CountedTopic>;
  readonly #changed = new Set<CountedTopic>();
  /** The number of topics in the record, or undefined if the record must be written anew. */
  #recordedCount: number | undefined = 0;
  #mayWrite = true;

  constructor(cluster: Cluster, batcher: Batcher, allTopics: () => Iterable<CountedTopic>) {
    this.#clock = cluster.ports.clock;
    this.#batcher = batcher;
    this.#id = Buffer.from(cluster.ports.random.bytes(12)).toString('hex');
    this.#allTopics = allTopics;
  }

  get isStale(): boolean {
    return this.#clock.nowMs() - this.#writtenAtMs >= STALE_MS;
  }

  /** The topic moves to the end, so that it follows a removed topic of the same name. */
  noteChange(topic: CountedTopic): void {
    this.#changed.delete(topic);
    this.#changed.add(topic);
  }

  /**
   * Records the changes and renews the TTL. Resolves to the index at which that took effect, or to
   * undefined if it failed; the next call then repairs the record. Calls must not overlap.
   */
  async write(): Promise<number | undefined> {
    let topics = [...this.#changed];
    this.#changed.clear();
    const startedAtMs = this.#clock.nowMs();
    this.outage = undefined;
    try {
      while (this.#mayWrite) {
        if (this.#recordedCount === undefined) topics = [...this.#allTopics()];
        const sinceIdx = await this.#writeInParts(topics);
        if (sinceIdx === undefined || this.#recordedCount !== undefined) return sinceIdx;
      }
    } catch (error) {
      if (!(error instanceof OmnikvError)) throw error;
      this.#recordedCount = undefined;
      this.#mayWrite = error.code !== 'OMNIKV_NOT_ALLOWED';
      if (isUnavailable(error)) this.outage = error;
    } finally {
      if (this.outage === undefined) this.#writtenAtMs = startedAtMs;
    }
    return undefined;
  }

  /** Leaves `#recordedCount` undefined if the record turns out to have expired. */
  async #writeInParts(topics: readonly CountedTopic[]): Promise<number | undefined> {
    for (let at = 0; ;) {
      const expectedCount = this.#recordedCount;
      const mode = expectedCount === undefined ? 'replace' : 'update';
      const items: (ByteString | number)[] = [];
      for (let sizeBytes = 0; at < topics.length && sizeBytes < REDIS_BATCH_BYTES; at++) {
        const { kind, name, count } = topics[at]!;
        items.push(kind, name, count);
        sizeBytes += name.length + 16;
      }
      const args = HIDDEN.recordSubscribers.encode([
        this.#id,
        REDIS_SUBSCRIBERS_TTL_MS,
        mode,
        ...items,
      ]);
      this.#recordedCount = undefined;
      const { result, sinceIdx } = await this.#batcher.execute(commandUnit(args, GATEWAY), false);
      const counts = HIDDEN.recordSubscribers.tryDecode(lastAnswerOf(result));
      if (counts === undefined) return undefined;
      if (expectedCount !== undefined && counts.before !== expectedCount) return sinceIdx;
      this.#recordedCount = counts.after;
      if (at === topics.length) return sinceIdx;
    }
  }
}
