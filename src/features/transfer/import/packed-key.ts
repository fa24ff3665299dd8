/** Converts between the elements of a hash or a list and the leaves in which nodes store them. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { isSmall, itemOf } from '../../../core/store/kv/redis/collections/leaf.ts';
import { smallFormatOf } from '../../../core/store/kv/redis/model/values.ts';
import {
  hasFieldTtls,
  type Content,
  type KeyPiece,
  type PackedKey,
} from '../../redis/key-readers/key-piece.ts';

/** Returns undefined unless the content is of a hash without TTLs or a list, and each element fits a small leaf. */
export function leavesOf(content: Content): ByteString[] | undefined {
  const { type, value } = content;
  if ((type !== 'hash' && type !== 'list') || value.length === 0 || hasFieldTtls(content))
    return undefined;
  const format = smallFormatOf(type);
  const leaves: ByteString[] = [];
  let leaf = '';
  let size = 0;
  let contentBytes = 0;
  for (const element of value) {
    const item = typeof element === 'string' ? itemOf(element) : itemOf(element[0], element[1]);
    const itemBytes = item.name.length + item.value.length;
    if (!isSmall(1, itemBytes)) return undefined;
    if (!isSmall(size + 1, contentBytes + itemBytes)) {
      leaves.push(leaf);
      [leaf, size, contentBytes] = ['', 0, 0];
    }
    leaf += format.encode(item);
    size += 1;
    contentBytes += itemBytes;
  }
  leaves.push(leaf);
  return leaves;
}

/** Returns undefined unless the piece is a whole key that fits one leaf. */
export function pack(piece: KeyPiece): PackedKey | undefined {
  const { db, key, part, isLast, ttlMs, expiresAtMs, content } = piece;
  const { type, value } = content;
  if (part > 0 || !isLast || (type !== 'hash' && type !== 'list') || !isSmall(value.length, 0))
    return undefined;
  const leaves = leavesOf(content);
  if (leaves?.length !== 1) return undefined;
  return { db, key, ttlMs, expiresAtMs, type, size: value.length, leaf: leaves[0]! };
}

export function unpack({ db, key, ttlMs, expiresAtMs, type, leaf }: PackedKey): KeyPiece {
  const format = smallFormatOf(type);
  const items = [];
  for (let at = 0; at < leaf.length; at = format.next(leaf, at)) items.push(format.read(leaf, at));
  const content: Content =
    type === 'hash'
      ? { type, value: items.map(({ name, value }) => [name, value]) }
      : { type, value: items.map(({ name }) => name) };
  return { db, key, part: 0, isLast: true, ttlMs, expiresAtMs, content };
}
