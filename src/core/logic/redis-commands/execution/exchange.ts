/** Checks the result of a replacement against the quota, and creates its effects (G51). */

import type { ByteString } from '../../../base/codec/byte-string.js';
import { MAX_REDIS_KEY_BYTES, REPLACEMENT_DATABASE } from '../../kv/model/format-constants.js';
import { keptNoteOf, KINDS_NOTE, stagingOf, type Selection } from '../../kv/redis/replacement.js';
import type { Context } from '../model/command.js';
import { DiscardError } from '../model/errors.js';
import { keyTooLong, type ViewOwner } from './database-view.js';
import { isNative, usageIn } from './redis-overlay.js';

type Owner = ViewOwner & Pick<Context, 'usage' | 'database'>;

const PAGE_KEYS = 1_024;
const EXAMINED_KEY_WORK = 50;

export function emitExchange(owner: Owner, selection: Selection): void {
  const { prefix, isNativeOnly } = selection;
  if (prefix.length > MAX_REDIS_KEY_BYTES) throw keyTooLong(prefix);
  checkQuota(owner, selection);
  const isEmpty = (db: number): boolean => owner.overlay.counts(db).keyCount === 0;
  for (const db of selection.databases) {
    if (isEmpty(db) && isEmpty(stagingOf(db))) continue;
    owner.emit({ kind: 'exchange', db, prefix, isNativeOnly });
  }
}

/** A store above its quota may still shrink. Keys are examined only until the result is known to fit. */
function checkQuota(owner: Owner, selection: Selection): void {
  const { overlay, usage } = owner;
  const { quotaBytes = Infinity } = usage;
  const usedBytes = usage.usedBytes + overlay.growthBytes;
  let resultBytes = usedBytes;
  for (const db of selection.databases) resultBytes += overlay.usedBytesOf(stagingOf(db));
  const savings = savingsOf(owner, selection);
  while (resultBytes > Math.max(quotaBytes, usedBytes)) {
    const saving = savings.next();
    if (saving.done === true) {
      throw new DiscardError(
        `OOM the result would take ${resultBytes} bytes, and the quota is ${quotaBytes}`,
      );
    }
    resultBytes -= saving.value;
  }
}

/** Yields the amounts by which the result is smaller than the live and the staged keys together. */
function* savingsOf(owner: Owner, selection: Selection): Generator<number, void> {
  const { overlay } = owner;
  const { databases, prefix, isNativeOnly } = selection;
  for (const db of databases) {
    const kept = owner.database(REPLACEMENT_DATABASE).collection(keptNoteOf(db), 'set');
    if (prefix === '' && !isNativeOnly && kept === undefined) {
      yield overlay.usedBytesOf(db);
      continue;
    }
    for (const key of keysOf(owner, db, prefix)) {
      const { value } = overlay.find(db, key)!;
      const hasSelectedType =
        !isNativeOnly || isNative(db, key, value) || overlay.find(stagingOf(db), key) !== undefined;
      if (hasSelectedType && kept?.has(key) !== true) yield usageIn(db, key, value);
    }
  }
  // The digits of a number count in the staging area, but not in the native table.
  const kinds = owner.database(REPLACEMENT_DATABASE).collection(KINDS_NOTE, 'hash');
  for (const key of keysOf(owner, stagingOf(0), '')) {
    const { value } = overlay.find(stagingOf(0), key)!;
    if (kinds?.get(key) === undefined)
      yield usageIn(stagingOf(0), key, value) - usageIn(0, key, value);
  }
}

function* keysOf(owner: Owner, db: number, prefix: ByteString): Generator<ByteString, void> {
  let cursor = 0;
  do {
    const page = owner.overlay.page(db, cursor, PAGE_KEYS, prefix);
    owner.earn(page.examined * EXAMINED_KEY_WORK);
    owner.charge(page.examined * EXAMINED_KEY_WORK);
    yield* page.items;
    ({ cursor } = page);
  } while (cursor !== 0);
}
