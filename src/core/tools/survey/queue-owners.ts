/** Remembers to which job queue each key of one database belongs, so that a reading rarely samples a key. */

import type { ByteString } from '../../base/codec/byte-string.js';
import type { QueueKey } from '../../logic/redis-commands/batch/queue-keys.js';
import {
  groupByOwner,
  ownersOf,
  type KeyReader,
  type Owner,
  type Recognition,
} from '../job-queues/index.js';

interface Finding {
  readonly owner: Owner;
  /** How many examinations in a row have found no evidence. */
  readonly missCount: number;
  readonly atMs: number;
}

const VALID_MS = 60_000;

export class QueueOwners {
  readonly #keys: KeyReader;
  #findings = new Map<ByteString, Finding>();

  constructor(keys: KeyReader) {
    this.#keys = keys;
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
    for (const [at, owner] of (await ownersOf(due, this.#keys)).entries()) {
      const { key } = due[at]!;
      const old = earlier.get(key);
      const missCount = owner === undefined ? 1 + (old?.missCount ?? 0) : 0;
      earlier.set(key, { owner: missCount === 1 ? old?.owner : owner, missCount, atMs: nowMs });
    }
    this.#findings = new Map(found.map(({ key }) => [key, earlier.get(key)!]));
    const owners = found.map(({ key }) => earlier.get(key)!.owner);
    return groupByOwner(found, owners);
  }
}
