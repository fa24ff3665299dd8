/** Packs the fields or list elements of a large command into leaves, each of which is one edit. */

import { FLAT_HASH } from '../../../../core/store/kv/redis/collections/hash.ts';
import { itemOf, MAX_SMALL_SIZE } from '../../../../core/store/kv/redis/collections/leaf.ts';
import { LeafPacker } from '../../../../core/store/kv/redis/collections/leaf-packer.ts';
import { LIST } from '../../../../core/store/kv/redis/collections/list.ts';
import type { Edit } from '../../../../core/store/kv/redis/model/effect.ts';

/** Whether there are many edits, which all put a field, or all append to a list of this size. */
export function arePackable(edits: readonly Edit[], sizeOf: () => number): boolean {
  if (edits.length <= MAX_SMALL_SIZE) return false;
  if (edits[0]!.kind === 'hashPut') return edits.every(({ kind }) => kind === 'hashPut');
  const size = sizeOf();
  return edits.every((edit, index) => edit.kind === 'listInsert' && edit.at === size + index);
}

/** The edits must be packable. An element that is too large for a leaf keeps its own edit. */
export function packed(edits: readonly Edit[]): Edit[] {
  const isHash = edits[0]!.kind === 'hashPut';
  const kind = isHash ? 'hashPutAll' : 'listAppend';
  const result: Edit[] = [];
  let at = 0;
  const packer = new LeafPacker(isHash ? FLAT_HASH : LIST, (node) =>
    result.push(typeof node === 'string' ? { kind, value: node } : edits[at]!),
  );
  for (; at < edits.length; at++) {
    const edit = edits[at]!;
    if (edit.kind === 'hashPut') packer.add(itemOf(edit.field, edit.value));
    else if (edit.kind === 'listInsert') packer.add(itemOf(edit.value));
  }
  packer.flush();
  return result;
}
