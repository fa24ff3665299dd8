/** Finds the overdue keys that a native read would return, which the log must remove first (V9). */

import { bytesOfText } from '../../../base/codec/byte-string.ts';
import { MAX_SCAN_LIMIT } from '../../../base/limits.ts';
import { isDue } from '../../../store/kv/model/expiry.ts';
import type { OverdueKeys } from '../../../../features/redis/engine/execution/overdue-keys.ts';
import type { RequestOf } from '../../../store/wire/requests.ts';
import type { StateMachine } from '../ports/state-machine.ts';
import type { Read } from './request.ts';

/**
 * Adds the read's keys that are due at `nowMs` to `found`. Returns the number of keys that it had to
 * scan for them.
 */
export function findOverdue(
  { store }: StateMachine,
  body: Read['body'],
  found: OverdueKeys,
  nowMs: number,
): number {
  const addIfDue = (key: string): boolean => {
    const expiry = store.expiryOfAnyType(key);
    return isDue(expiry, nowMs) && found.add(0, bytesOfText(key), expiry);
  };
  if (body.kind === 'get') addIfDue(body.key);
  else if (body.kind === 'getMany') body.keys.forEach(addIfDue);
  else if (body.kind === 'scan') return searchRange(store, body.range, found, addIfDue);
  else if (body.kind === 'rows') {
    const { keys } = store.listRows(body);
    keys.forEach(addIfDue);
    return keys.length;
  }
  return 0;
}

/**
 * Later keys move into the page once its overdue keys are removed. The search therefore goes on until
 * it has seen a page of live keys, or a scan would wait for one removal after another.
 */
function searchRange(
  store: StateMachine['store'],
  range: RequestOf<'scan'>['range'],
  found: OverdueKeys,
  addIfDue: (key: string) => boolean,
): number {
  let missingCount = Math.min(range.limit, MAX_SCAN_LIMIT);
  let scannedCount = 0;
  for (let rest = { ...range, isKeysOnly: true }; ;) {
    const { items, hasMore } = store.scan(rest);
    scannedCount += items.length;
    for (const { key } of items) {
      if (!addIfDue(key) && --missingCount === 0) return scannedCount;
    }
    if (!hasMore || found.keys.length === 0 || found.isFull) return scannedCount;
    const lastKey = items.at(-1)!.key;
    const bound = range.isReverse ? { to: lastKey } : { from: `${lastKey}\0` };
    rest = { ...rest, ...bound, limit: MAX_SCAN_LIMIT };
  }
}
