/** Skips the data of Redis modules, which tags each of its parts with a type. */

import type { Cursor } from './cursor.ts';
import { check } from './format.ts';

const NAME_CHARACTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
const TAG = { end: 0, signed: 1, unsigned: 2, float: 3, double: 4, string: 5 } as const;

/** Returns the name of the data's type, such as `ReJSON-RL`. */
export function skipModuleData(cursor: Cursor): string {
  // The id has nine characters of 6 bits, and a version of 10 bits.
  const id = cursor.exactLength();
  skipParts(cursor);
  const characterAt = (at: number) => NAME_CHARACTERS[Number((id >> BigInt(58 - 6 * at)) & 63n)];
  return Array.from({ length: 9 }, (_, at) => characterAt(at)).join('');
}

/** Skips what modules have attached to the next key. */
export function skipKeyMetadata(cursor: Cursor): void {
  for (let left = cursor.length(); left > 0; left--) {
    cursor.skip(4);
    skipParts(cursor);
  }
}

function skipParts(cursor: Cursor): void {
  for (let tag = cursor.length(); tag !== TAG.end; tag = cursor.length()) {
    check(tag <= TAG.string, 'the data of a module has an invalid part');
    if (tag === TAG.string) cursor.skipString();
    else if (tag === TAG.signed || tag === TAG.unsigned) cursor.length();
    else cursor.skip(tag === TAG.float ? 4 : 8);
  }
}
