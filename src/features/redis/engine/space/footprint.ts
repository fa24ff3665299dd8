/** Tells from the effects of a unit what it does to job queues, whichever library sent it. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { NO_EXPIRY, type Expiry } from '../../../../core/store/kv/model/expiry.ts';
import { SUBSCRIPTIONS_DATABASE } from '../../../../core/store/kv/model/format-constants.ts';
import type { Collection, Edit, Effect } from '../../../../core/store/kv/redis/model/effect.ts';

/** What the classification needs to know about a key. */
export interface KeyFacts {
  /** The key's collection before the round, if it had one. */
  collectionOf(db: number, key: ByteString): Collection | undefined;
  /** The key's expiry after the unit. */
  expiryOf(db: number, key: ByteString): Expiry;
}

export interface Footprint {
  /** How many elements the unit takes out of queues. */
  readonly takenCount: number;
  /** Whether the unit also enters an element somewhere, as LMOVE and XREADGROUP do. */
  readonly keepsElement: boolean;
  readonly lengthensQueue: boolean;
  /** Whether the unit only adds to sorted sets, which may be a record or a scheduled job. */
  readonly isOnlyScored: boolean;
}

/**
 * A command that takes all members of a set or sorted set removes up to this many one by one, and drops
 * the rest with the key, which saves work. Every node thus sees a take in its effects, and not a DEL.
 */
export const MAX_TAKEN_ONE_BY_ONE = 1_024;
const MAX_SIGNAL_BYTES = 4_096;
const MAX_HEARTBEAT_VALUE_BYTES = 512;
const MAX_BINDING_BYTES = 256;
const MAX_NAME_BYTES = 64;
const MIN_UNIX_TIME = 1e9;

export function takenCountOf(edit: Edit): number {
  switch (edit.kind) {
    case 'listRemove':
    case 'zsetRemoveRange':
      return edit.count;
    case 'zsetRemove':
    case 'setRemove':
    case 'pendingPut':
    case 'pendingRemove':
    case 'groupAdvance':
      return 1;
    default:
      return 0;
  }
}

function emptiedCountOf(dropped: Collection | undefined): number {
  const isSet = dropped?.type === 'set' || dropped?.type === 'zset';
  return isSet && dropped.size > MAX_TAKEN_ONE_BY_ONE ? dropped.size : 0;
}

export function footprintOf(effects: readonly Effect[], keys: KeyFacts): Footprint {
  const kinds = new Set<Edit['kind'] | Effect['kind']>();
  /** How many elements each list gains. */
  const gains = new Map<ByteString, number>();
  /** How many elements each key has lost before it is dropped. */
  const losses = new Map<ByteString, number>();
  let takenCount = 0;
  let createsHash = false;
  for (const effect of effects) {
    kinds.add(effect.kind === 'edit' ? effect.edit.kind : effect.kind);
    if (effect.kind === 'drop' && !effect.isExpired) {
      const emptiedCount = emptiedCountOf(keys.collectionOf(effect.db, effect.key));
      takenCount += Math.max(0, emptiedCount - (losses.get(effect.key) ?? 0));
    }
    if (effect.kind !== 'edit') continue;
    const { db, key, edit } = effect;
    const lostCount = takenCountOf(edit);
    takenCount += lostCount;
    if (lostCount > 0) losses.set(key, (losses.get(key) ?? 0) + lostCount);
    if (edit.kind === 'listInsert') gains.set(key, (gains.get(key) ?? 0) + 1);
    else if (edit.kind === 'hashPut') createsHash ||= keys.collectionOf(db, key) === undefined;
  }
  // An entry that accompanies a finished job, or the progress of an existing one, is an event.
  const isUpdate = kinds.has('hashPut') && !createsHash && !kinds.has('zsetPut');
  const addsToStream = kinds.has('streamAdd') && takenCount === 0 && !isUpdate;
  return {
    takenCount,
    keepsElement: gains.size > 0 || KEEPING_EDITS.some((kind) => kinds.has(kind)),
    // Laravel moves each due job to two lists, so the lists are compared one by one.
    lengthensQueue: addsToStream || gains.values().some((gain) => gain > takenCount),
    isOnlyScored: kinds.size === 1 && kinds.has('zsetPut'),
  };
}

const KEEPING_EDITS = ['zsetPut', 'setAdd', 'pendingPut'] as const;

/**
 * Whether the effects are those with which a worker starts and stays alive: small messages, short
 * names in sets (Celery's bindings), and short values in keys that expire (heartbeats and locks).
 */
export function isHousekeeping(effects: readonly Effect[], keys: KeyFacts): boolean {
  return effects.every((effect) => {
    if (effect.kind === 'publish') return effect.message.length <= MAX_SIGNAL_BYTES;
    if (effect.kind === 'drop' || effect.kind === 'expire') return true;
    if (effect.kind !== 'set' && effect.kind !== 'edit') return false;
    if (effect.db === SUBSCRIPTIONS_DATABASE) return true;
    if (effect.kind === 'edit' && effect.edit.kind === 'hashEnd') return true;
    if (effect.kind === 'edit' && isRegistration(effect.edit)) return true;
    const expires = keys.expiryOf(effect.db, effect.key) !== NO_EXPIRY;
    return expires && valueOf(effect).length <= MAX_HEARTBEAT_VALUE_BYTES;
  });
}

function isRegistration(edit: Edit): boolean {
  switch (edit.kind) {
    case 'setAdd':
      return edit.member.length <= MAX_BINDING_BYTES;
    // Dramatiq and Celery note a name with the time of its last heartbeat, or of its expiry.
    case 'zsetPut':
      return edit.member.length <= MAX_NAME_BYTES && edit.score >= MIN_UNIX_TIME;
    // The consumer of a stream creates its group and itself before it reads.
    case 'groupPut':
    case 'consumerPut':
    case 'consumerSeen':
      return true;
    default:
      return false;
  }
}

/** The keys, fields and values that the effects write. `skipsNames` leaves out those of workers. */
export function* stringsOf(effects: readonly Effect[], skipsNames = false): Generator<ByteString> {
  for (const effect of effects) {
    if (effect.kind !== 'set' && effect.kind !== 'edit') continue;
    if (skipsNames && effect.kind === 'edit' && isRegistration(effect.edit)) continue;
    yield effect.key;
    if (effect.kind === 'edit' && 'field' in effect.edit && 'value' in effect.edit)
      yield effect.edit.field;
    yield valueOf(effect);
  }
}

function valueOf(effect: Extract<Effect, { kind: 'set' | 'edit' }>): ByteString {
  if (effect.kind === 'set') return effect.value;
  const { edit } = effect;
  if ('value' in edit) return edit.value;
  if ('member' in edit) return edit.member;
  return edit.kind === 'streamAdd' ? edit.entry : '';
}
