/** The key-space events that the commands of several types share. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type { Edit } from '../../../../../core/store/kv/redis/model/effect.ts';
import type { Context } from '../../model/command.ts';
import type { EventClass } from '../../model/notifications.ts';
import { distinct } from './member-map.ts';

/** Deletes a key and reports that. Returns whether the key existed. */
export function deleteKey(context: Context, key: ByteString): boolean {
  if (!context.db.delete(key)) return false;
  context.notify('generic', 'del', key);
  return true;
}

/** Reports a removal of elements, and the deletion of the key if no element is left. */
export function notifyRemoval(
  context: Context,
  eventClass: EventClass,
  event: string,
  key: ByteString,
  sizeLeft: number,
): void {
  context.notify(eventClass, event, key);
  if (sizeLeft === 0) context.notify('generic', 'del', key);
}

/** Replaces whatever the key holds by the collection that the edits build, and returns their number. */
export function storeResult(
  context: Context,
  type: 'list' | 'set' | 'zset',
  event: string,
  key: ByteString,
  edits: readonly Edit[],
): number {
  if (edits.length === 0) deleteKey(context, key);
  else {
    context.db.delete(key);
    context.db.editAll(key, type, edits);
    context.notify(type, event, key);
  }
  return edits.length;
}

/** Removes elements by their names, which must exist but may repeat. Reports that, and returns their number. */
export function removeNamed(
  context: Context,
  type: 'hash' | 'set' | 'zset',
  event: string,
  key: ByteString,
  names: readonly ByteString[],
): number {
  if (names.length === 0) return 0;
  const edits = distinct(context, names).map((name): Edit => {
    if (type === 'hash') return { kind: 'hashRemove', field: name };
    return { kind: type === 'set' ? 'setRemove' : 'zsetRemove', member: name };
  });
  notifyRemoval(context, type, event, key, context.db.editAll(key, type, edits));
  return edits.length;
}
