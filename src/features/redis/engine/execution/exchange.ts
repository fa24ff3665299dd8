/** Checks the result of a replacement against the quota, and creates its effects (G51). */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { isVolatile } from '../../../../core/store/kv/model/eviction.ts';
import { NO_EXPIRY } from '../../../../core/store/kv/model/expiry.ts';
import {
  MAX_REDIS_KEY_BYTES,
  REPLACEMENT_DATABASE,
} from '../../../../core/store/kv/model/format-constants.ts';
import {
  parsePolicies,
  POLICIES_SETTING,
  type Policies,
} from '../../../../core/store/kv/redis/eviction.ts';
import {
  keptNoteOf,
  KINDS_NOTE,
  stagingOf,
  type Selection,
} from '../../../../core/store/kv/redis/replacement.ts';
import type { Context } from '../model/command.ts';
import { DiscardError } from '../model/errors.ts';
import { keyTooLong, type ViewOwner } from './database-view.ts';
import { isNative, usageIn } from './redis-overlay.ts';
import { GENERATION_SETTING, nextGeneration } from './row-cursors.ts';

type Owner = ViewOwner & Pick<Context, 'usage' | 'database' | 'setSetting'>;

/** An amount by which the result is smaller than the live and the staged keys together. */
interface Saving {
  readonly sizeBytes: number;
  /** The part of it that a policy could have evicted. */
  readonly evictableBytes: number;
}

const PAGE_KEYS = 1_024;
const EXAMINED_KEY_WORK = 50;

export function emitExchange(owner: Owner, selection: Selection): void {
  const { prefix, isNativeOnly } = selection;
  if (prefix.length > MAX_REDIS_KEY_BYTES) throw keyTooLong(prefix);
  checkQuota(owner, selection);
  if (prefix === '' && selection.databases.includes(0))
    owner.setSetting(GENERATION_SETTING, nextGeneration(owner.overlay.setting(GENERATION_SETTING)));
  const isEmpty = (db: number): boolean => owner.overlay.counts(db).keyCount === 0;
  for (const db of selection.databases) {
    if (isEmpty(db) && isEmpty(stagingOf(db))) continue;
    owner.emit({ kind: 'exchange', db, prefix, isNativeOnly });
  }
}

/**
 * The keys that stay and that a policy can evict count as free, because the leader evicts an excess over
 * the quota once the exchange is applied. The staged keys do not, just as no write evicts its own key
 * (G37). A store above its quota may still shrink. Keys are examined only until the result is known to fit.
 */
function checkQuota(owner: Owner, selection: Selection): void {
  const { overlay, usage } = owner;
  const { quotaBytes = Infinity } = usage;
  if (quotaBytes === Infinity) return;
  const policies = parsePolicies(overlay.setting(POLICIES_SETTING));
  const usedBytes = usage.usedBytes + overlay.growthBytes;
  let resultBytes = usedBytes;
  for (const db of selection.databases) resultBytes += overlay.usedBytesOf(stagingOf(db));
  // A value with a noted kind does not become a number.
  const kinds = owner.database(REPLACEMENT_DATABASE).collection(KINDS_NOTE, 'hash');
  for (const [key] of kinds?.entries() ?? []) {
    owner.earn(EXAMINED_KEY_WORK);
    owner.charge(EXAMINED_KEY_WORK);
    resultBytes += digitBytesOf(owner, key);
  }
  let evictableBytes = 0;
  for (const db of policies.keys()) evictableBytes += evictableBytesOf(owner, db, policies);
  const savings = savingsOf(owner, selection, policies);
  while (resultBytes > usedBytes && resultBytes - evictableBytes > quotaBytes) {
    const saving = savings.next();
    if (saving.done === true) {
      const rest = evictableBytes > 0 ? ' besides the keys that can be evicted' : '';
      throw new DiscardError(
        `OOM the result would take ${resultBytes - evictableBytes} bytes${rest}, and the quota is ${quotaBytes}`,
      );
    }
    resultBytes -= saving.value.sizeBytes;
    evictableBytes -= saving.value.evictableBytes;
  }
}

function evictableBytesOf({ overlay }: Owner, db: number, policies: Policies): number {
  const policy = policies.get(db);
  if (policy === undefined) return 0;
  return isVolatile(policy) ? overlay.expiringBytesOf(db) : overlay.usedBytesOf(db);
}

function* savingsOf(
  owner: Owner,
  selection: Selection,
  policies: Policies,
): Generator<Saving, void> {
  const { overlay } = owner;
  const { databases, prefix, isNativeOnly } = selection;
  for (const db of databases) {
    const kept = owner.database(REPLACEMENT_DATABASE).collection(keptNoteOf(db), 'set');
    if (prefix === '' && !isNativeOnly && kept === undefined) {
      const evictableBytes = evictableBytesOf(owner, db, policies);
      yield { sizeBytes: overlay.usedBytesOf(db), evictableBytes };
      continue;
    }
    const policy = policies.get(db);
    for (const key of keysOf(owner, db, prefix)) {
      const { value, expiry } = overlay.find(db, key)!;
      const hasSelectedType =
        !isNativeOnly || isNative(db, key, value) || overlay.find(stagingOf(db), key) !== undefined;
      if (!hasSelectedType || kept?.has(key) === true) continue;
      const sizeBytes = usageIn(db, key, value);
      const isEvictable = policy !== undefined && (expiry !== NO_EXPIRY || !isVolatile(policy));
      yield { sizeBytes, evictableBytes: isEvictable ? sizeBytes : 0 };
    }
  }
  // The listing omits the strings in the staged table, whose digits do not count in the first place.
  for (const key of keysOf(owner, stagingOf(0), ''))
    yield { sizeBytes: digitBytesOf(owner, key), evictableBytes: 0 };
}

/** The digits of a staged number, which count in a Redis database, but not in a native table. */
function digitBytesOf({ overlay }: Owner, key: ByteString): number {
  const value = overlay.find(stagingOf(0), key)?.value;
  return value === undefined ? 0 : usageIn(stagingOf(0), key, value) - usageIn(0, key, value);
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
