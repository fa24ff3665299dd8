/** The key-space events that the commands of several types share. */

import type { ByteString } from '../../../../base/codec/byte-string.js';
import type { Context } from '../../model/command.js';
import type { EventClass } from '../../model/notifications.js';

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

/** Replaces whatever the key holds by a collection of the items, and returns their number. */
export function storeResult<Item>(
  context: Context,
  eventClass: EventClass,
  event: string,
  key: ByteString,
  items: readonly Item[],
  add: (item: Item, at: number) => void,
): number {
  if (items.length === 0) deleteKey(context, key);
  else {
    context.db.delete(key);
    items.forEach(add);
    context.notify(eventClass, event, key);
  }
  return items.length;
}
