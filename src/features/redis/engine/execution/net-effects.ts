/**
 * Replaces the effects of a batch by each key's net result, which costs every node less to decode and
 * apply. No reader sees the state inside an entry, so the steps in between are not needed (G53).
 *
 * Messages, events, drops and every effect that this file does not know stay as they are, in order.
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { NO_EXPIRY } from '../../../../core/store/kv/model/expiry.ts';
import { REDIS_DATABASES } from '../../../../core/store/kv/model/format-constants.ts';
import { FLAT_HASH } from '../../../../core/store/kv/redis/collections/hash.ts';
import { itemOf, NO_CONTENT } from '../../../../core/store/kv/redis/collections/leaf.ts';
import { fitsLeaf } from '../../../../core/store/kv/redis/collections/tree-nodes.ts';
import { sizeOfEffect } from '../../../../core/store/kv/redis/effect-codec.ts';
import type {
  Edit,
  EditEffect,
  Effect,
  KeyEffect,
  RedisValue,
} from '../../../../core/store/kv/redis/model/effect.ts';
import { isString, typeOfEdit } from '../../../../core/store/kv/redis/model/values.ts';
import { ENTRIES } from '../../../../core/store/kv/redis/stream/entry.ts';
import { takenCountOf } from '../space/footprint.ts';
import type { RedisOverlay } from './redis-overlay.ts';

/** The edits that change nothing but the elements of their collection. */
const PLAIN_EDITS: ReadonlySet<Edit['kind']> = new Set([
  'hashPut',
  'hashPutAll',
  'hashRemove',
  'listInsert',
  'listReplace',
  'listRemove',
  'setAdd',
  'setRemove',
  'zsetPut',
  'zsetRemove',
  'zsetRemoveRange',
  'streamAdd',
]);

/** Successive plain effects on one key. Effects on other keys may lie between them. */
type Series = readonly KeyEffect[];

/** The overlay must show the state directly after the effects. */
export function netEffects(effects: readonly Effect[], overlay: RedisOverlay): Effect[] {
  const net: (Effect | undefined)[] = effects.slice();
  /** The positions of the current series, by database and key. */
  let open: (Map<ByteString, number[]> | undefined)[] = [];
  // A result takes the first positions, because new native keys get their rows in that order (O12).
  const replace = (positions: number[], shorten: (series: Series) => Series): void => {
    const result = shorten(positions.map((at) => effects[at] as KeyEffect));
    positions.forEach((at, rank) => (net[at] = result[rank]));
  };
  effects.forEach((effect, at) => {
    if (effect.kind === 'notify' || effect.kind === 'publish') return;
    // Such an effect reads or moves other keys, so the earlier effects must stay.
    if (effect.kind === 'copy' || !('key' in effect)) open = [];
    else if (effect.db < REDIS_DATABASES) {
      const keys = (open[effect.db] ??= new Map<ByteString, number[]>());
      const positions = keys.get(effect.key);
      if (isPlain(effect)) {
        if (positions === undefined) keys.set(effect.key, [at]);
        else positions.push(at);
      } else if (positions !== undefined) {
        replace(positions, (series) => (isErasedBy(effect, series) ? [] : joined(series)));
        keys.delete(effect.key);
      }
    }
  });
  for (const keys of open) {
    keys?.forEach((positions) => {
      if (positions.length > 1)
        replace(positions, (series) => resultOf(series, overlay) ?? joined(series));
    });
  }
  return net.filter((effect) => effect !== undefined);
}

function isPlain(effect: KeyEffect): boolean {
  if (effect.kind === 'edit') return PLAIN_EDITS.has(effect.edit.kind);
  return effect.kind === 'set' || effect.kind === 'expire';
}

/** A take must stay, because every node opens a credit for it (G25). */
function isErasedBy(next: KeyEffect, series: Series): boolean {
  if (next.kind !== 'drop' || next.isExpired || next.isEvicted === true) return false;
  return series.every((each) => each.kind === 'edit' && takenCountOf(each.edit) === 0);
}

/** Returns the value and TTL with which a key's last series leaves it, if logging those is worth it. */
function resultOf(series: Series, overlay: RedisOverlay): Series | undefined {
  const writes = series.filter(({ kind }) => kind !== 'expire');
  if (writes.length < 2) return undefined;
  const last = writes.at(-1)!;
  if (writes.some(({ kind }) => kind !== last.kind)) return undefined;
  const entry = overlay.find(last.db, last.key);
  // A collection that was empty for a moment has lost its TTL.
  const keepsTtl = entry !== undefined && entry.expiry !== NO_EXPIRY;
  const result =
    last.kind === 'set'
      ? { ...last, keepsTtl }
      : contentOf(writes as EditEffect[], entry?.value, keepsTtl);
  const expire = keepsTtl ? series.findLast(({ kind }) => kind === 'expire') : undefined;
  return result && (expire === undefined ? [result] : [result, expire]);
}

/** Returns undefined if the collection is not small, or if its edits take fewer bytes. */
function contentOf(
  edits: readonly EditEffect[],
  value: RedisValue | undefined,
  keepsTtl: boolean,
): KeyEffect | undefined {
  const { db, key, edit } = edits.at(-1)!;
  const type = typeOfEdit(edit);
  if (type === 'stream' || isString(value) || value?.type === 'stream') return undefined;
  const content = value === undefined ? NO_CONTENT : value.small;
  if (content === undefined) return undefined;
  const takenCount = edits.reduce((sum, each) => sum + takenCountOf(each.edit), 0);
  const editBytes = edits.reduce((sum, each) => sum + sizeOfEffect(each), 0);
  const result: KeyEffect = { kind: 'content', db, key, type, content, keepsTtl, takenCount };
  return sizeOfEffect(result) <= editBytes ? result : undefined;
}

/** Joins neighbouring fields of a hash, entries of a stream, and removals from a list. */
function joined(series: Series): Series {
  const result: KeyEffect[] = [];
  for (let at = 0; at < series.length;) {
    const first = series[at]!;
    const join = editAt(series, at)?.kind === 'listRemove' ? joinRemovals : joinItems;
    const { edit, endAt } = join(series, at);
    result.push(endAt > at + 1 ? { kind: 'edit', db: first.db, key: first.key, edit } : first);
    at = Math.max(endAt, at + 1);
  }
  return result;
}

/** One edit for the effects of a series up to, but not including, `endAt`. */
interface Joined {
  readonly edit: Edit;
  readonly endAt: number;
}

function joinRemovals(series: Series, from: number): Joined {
  let [at, count, endAt] = [0, 0, from];
  for (let next; (next = editAt(series, endAt))?.kind === 'listRemove'; endAt++) {
    if (endAt > from && next.at !== at && next.at + next.count !== at) break;
    at = next.at;
    count += next.count;
  }
  return { edit: { kind: 'listRemove', at, count }, endAt };
}

/** Adding never empties a key, so neighbouring additions are of one type. */
function joinItems(series: Series, from: number): Joined {
  let [value, endAt] = ['', from];
  for (let item; (item = packedItemOf(editAt(series, endAt))) !== undefined; endAt++) {
    if (!fitsLeaf(endAt - from + 1, value.length + item.length)) break;
    value += item;
  }
  const kind = editAt(series, from)?.kind === 'hashPut' ? 'hashPutAll' : 'streamAddAll';
  return { edit: { kind, value }, endAt };
}

function packedItemOf(edit: Edit | undefined): ByteString | undefined {
  if (edit?.kind === 'hashPut') return FLAT_HASH.encode(itemOf(edit.field, edit.value));
  return edit?.kind === 'streamAdd' ? ENTRIES.encode(itemOf(edit.entry)) : undefined;
}

function editAt(series: Series, at: number): Edit | undefined {
  const effect = series[at];
  return effect?.kind === 'edit' ? effect.edit : undefined;
}
