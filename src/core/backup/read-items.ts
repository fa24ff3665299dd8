/**
 * The keys and values of a snapshot, in the order of the keys.
 */

import { KvStateMachine } from '../kv/kv-state-machine.js';
import type { StoredItem } from '../kv/model/scan.js';
import { MAX_SCAN_LIMIT } from '../limits.js';
import type { ReadPart } from './read-snapshot.js';

/** Holds the whole state in memory. Throws what reading the parts throws, before the first item. */
export function* readItems(parts: Iterable<ReadPart>): Generator<StoredItem, void> {
  const stateMachine = new KvStateMachine();
  for (const { part, snapshotIdx } of parts) {
    if (part.kind === 'end') stateMachine.endLoading(snapshotIdx);
    else stateMachine.load(part);
  }
  let from: string | undefined;
  for (;;) {
    const range = { prefix: '', from, to: undefined, limit: MAX_SCAN_LIMIT };
    const { items, hasMore } = stateMachine.scan({ ...range, isReverse: false, isKeysOnly: false });
    yield* items;
    if (!hasMore) return;
    from = `${items.at(-1)!.key}\0`;
  }
}
