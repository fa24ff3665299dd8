/** Remembers to which job queue each key of one database belongs, so that a reading rarely samples a key. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import type { QueueKey } from '../../redis/engine/batch/queue-keys.ts';
import {
  groupByOwner,
  ownersOf,
  type MessageReader,
  type Owner,
  type Recognition,
} from '../job-queues/index.ts';
import { DatabaseReader, type Exchange } from '../../redis/key-readers/index.ts';
import { clusterKeys } from './cluster-keys.ts';
import { measureKeys } from '../../redis/key-readers/measure-keys.ts';

interface Finding {
  readonly owner: Owner;
  /** How many examinations in a row have found no evidence. */
  readonly missCount: number;
  readonly atMs: number;
}

const VALID_MS = 60_000;
/** Redis has no command that reads the beginning of an element, so larger ones are not sampled. */
const MAX_MEAN_ELEMENT_BYTES = 256 * 1_024;
const KEYS_PER_MEASUREMENT = 1_000;

export class QueueOwners {
  /** Finds no elements in a key whose elements were too large when it was last examined. */
  readonly keys: MessageReader;
  readonly #reader: DatabaseReader;
  #findings = new Map<ByteString, Finding>();
  #costlyKeys = new Set<ByteString>();

  constructor(exchange: Exchange, db: number) {
    const keys = clusterKeys(exchange, db);
    this.keys = {
      ...keys,
      range: (key, ...rest) =>
        this.#costlyKeys.has(key) ? Promise.resolve([]) : keys.range(key, ...rest),
    };
    this.#reader = new DatabaseReader(exchange, db);
  }

  /** Forgets all other keys. A drained key keeps its owner. */
  async recognise(found: readonly QueueKey[], nowMs: number): Promise<Recognition<QueueKey>> {
    const earlier = this.#findings;
    // A worker can take the sampled jobs away, so one miss is followed by a second examination.
    const due = found.filter(({ key, length }) => {
      const old = earlier.get(key);
      if (old === undefined) return true;
      return length > 0 && (old.missCount === 1 || nowMs - old.atMs >= VALID_MS);
    });
    await this.#findCostly(due.map(({ key }) => key));
    for (const [at, owner] of (await ownersOf(due, this.keys)).entries()) {
      const { key } = due[at]!;
      const old = earlier.get(key);
      const missCount = owner === undefined ? 1 + (old?.missCount ?? 0) : 0;
      earlier.set(key, { owner: missCount === 1 ? old?.owner : owner, missCount, atMs: nowMs });
    }
    this.#findings = new Map(found.map(({ key }) => [key, earlier.get(key)!]));
    this.#costlyKeys = new Set([...this.#costlyKeys].filter((key) => this.#findings.has(key)));
    const owners = found.map(({ key }) => earlier.get(key)!.owner);
    return groupByOwner(found, owners);
  }

  async #findCostly(keys: ByteString[]): Promise<void> {
    while (keys.length > 0) {
      const measured = await measureKeys(this.#reader, keys.splice(0, KEYS_PER_MEASUREMENT));
      for (const { key, sizeBytes, length } of measured) {
        if (sizeBytes > length * MAX_MEAN_ELEMENT_BYTES) this.#costlyKeys.add(key);
        else this.#costlyKeys.delete(key);
      }
    }
  }
}
