/**
 * Counts the keys that expire, for INFO. If a command removes an overdue native key, the state reports
 * both the effect and the deletion. A clock entry reports only one of them for each key.
 */

import { bytesOfText, type ByteString } from '../../../base/codec/byte-string.js';
import type { NodeStatistics } from '../../../logic/redis-commands/statistics/node-statistics.js';
import { REDIS_DATABASES } from '../../../logic/kv/model/format-constants.js';
import type { Effect } from '../../../logic/kv/redis/model/effect.js';

export class ExpiryCounter {
  readonly #statistics: NodeStatistics;
  /** The keys of database 0 that the effects of the entry at `#index` have removed. */
  readonly #counted = new Set<ByteString>();
  #index = -1;

  constructor(statistics: NodeStatistics) {
    this.#statistics = statistics;
  }

  onEffect(index: number, effect: Effect): void {
    if (index !== this.#index && this.#counted.size > 0) this.#counted.clear();
    if (effect.kind !== 'drop' || !effect.isExpired || effect.db >= REDIS_DATABASES) return;
    this.#statistics.expiredCount++;
    this.#index = index;
    if (effect.db === 0) this.#counted.add(effect.key);
  }

  onNativeExpiry(index: number, key: string): void {
    if (index !== this.#index || !this.#counted.has(bytesOfText(key))) {
      this.#statistics.expiredCount++;
    }
  }
}
