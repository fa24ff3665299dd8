/** The encoding of the effect that replaces a small collection by its packed leaf. */

import type { ByteReader } from '../../../base/codec/byte-reader.ts';
import type { ByteString } from '../../../base/codec/byte-string.ts';
import type { ByteWriter } from '../../../base/codec/byte-writer.ts';
import { DecodeFailure } from '../../../base/codec/decode-failure.ts';
import { oneOf } from '../../../base/codec/fields.ts';
import { NO_CONTENT, type SmallContent } from './collections/leaf.ts';
import { compareMembers } from './collections/member-set.ts';
import { PackedTree } from './collections/packed-tree.ts';
import { readElement } from './model/edit-codec.ts';
import type { Effect } from './model/effect.ts';
import { smallFormatOf } from './model/values.ts';

type Content = Extract<Effect, { kind: 'content' }>;

const TYPE = oneOf<Content['type']>({ hash: 1, list: 2, set: 3, zset: 4 }, 'collection type');

export function writeContent(writer: ByteWriter, effect: Content): void {
  TYPE.write(writer, effect.type);
  writer.byteString(effect.content.leaf);
  writer.bool(effect.keepsTtl);
  writer.uint(effect.takenCount);
}

export function readContent(reader: ByteReader, db: number, key: ByteString): Content {
  const type = TYPE.read(reader);
  const leaf = readElement(reader);
  const content = leaf === '' ? NO_CONTENT : smallFormatOf(type).measure(leaf);
  if (content === undefined || !isCanonical(type, content))
    throw new DecodeFailure('an invalid leaf');
  const keepsTtl = reader.bool();
  return { kind: 'content', db, key, type, content, keepsTtl, takenCount: reader.uint() };
}

/** Nodes store the leaf as it is, so it must be one that single edits could have built (G54). */
function isCanonical(type: Content['type'], content: SmallContent): boolean {
  if (type === 'list') return true;
  const format = smallFormatOf(type);
  if (type !== 'set' && !format.hasUniqueNames(content.leaf)) return false;
  if (type === 'hash') return true;
  return new PackedTree(format, content).items().every(({ name, score }, rank, items) => {
    if (rank === 0) return !Number.isNaN(score);
    const before = items[rank - 1]!;
    if (type === 'set') return compareMembers(before.name, name) < 0;
    return before.score < score || (before.score === score && before.name < name);
  });
}
