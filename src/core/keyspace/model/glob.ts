/**
 * The patterns of KEYS and SCAN, which match bytes: `*`, `?`, `[a-z]`, `[^a]` and `\` escapes.
 *
 * A match takes at most (pattern length × key length) steps. A regular expression could take
 * exponential time.
 */

import { MAX_KEY_BYTES } from '../../limits.js';
import type { ByteString } from '../../codec/byte-string.js';

/** One byte, or a table with a 1 for each byte that matches, or a run of any bytes. */
type Token = number | Uint8Array | 'star';

const ANY_BYTE = new Uint8Array(256).fill(1);
/** A pattern with more tokens has more than `MAX_KEY_BYTES` that are not stars, and matches no key. */
const MAX_TOKENS = 2 * MAX_KEY_BYTES + 2;

export class Glob {
  readonly #tokens: Token[] = [];

  constructor(pattern: ByteString) {
    const tokens = this.#tokens;
    for (let at = 0; at < pattern.length && tokens.length < MAX_TOKENS; at++) {
      const character = pattern[at];
      if (character === '*') {
        if (tokens.at(-1) !== 'star') tokens.push('star');
      } else if (character === '?') tokens.push(ANY_BYTE);
      else if (character === '[') {
        const table = new Uint8Array(256);
        at = readClass(pattern, at + 1, table);
        tokens.push(table);
      } else {
        if (character === '\\' && at + 1 < pattern.length) at += 1;
        tokens.push(pattern.charCodeAt(at));
      }
    }
  }

  /** The bytes with which every match begins. */
  get prefix(): ByteString {
    let prefix = '';
    for (const token of this.#tokens) {
      if (typeof token !== 'number') break;
      prefix += String.fromCharCode(token);
    }
    return prefix;
  }

  matches(key: ByteString): boolean {
    const tokens = this.#tokens;
    let next = 0;
    // After a mismatch, only the latest star needs to consume one more byte.
    let afterStar = -1;
    let starEnd = 0;
    for (let at = 0; at < key.length;) {
      const token = tokens[next];
      const byte = key.charCodeAt(at);
      if (token === 'star') {
        afterStar = next += 1;
        starEnd = at;
      } else if (typeof token === 'number' ? token === byte : token?.[byte] === 1) {
        next += 1;
        at += 1;
      } else if (afterStar < 0) return false;
      else {
        next = afterStar;
        at = starEnd += 1;
      }
    }
    return next + (tokens[next] === 'star' ? 1 : 0) === tokens.length;
  }
}

/** Fills the table, and returns the position of the closing bracket or the end of the pattern. */
function readClass(pattern: ByteString, from: number, table: Uint8Array): number {
  const isNegated = pattern[from] === '^';
  const member = isNegated ? 0 : 1;
  table.fill(1 - member);
  let at = isNegated ? from + 1 : from;
  for (; at < pattern.length && pattern[at] !== ']'; at++) {
    if (pattern[at] === '\\' && at + 1 < pattern.length) {
      at += 1;
      table[pattern.charCodeAt(at)] = member;
    } else if (pattern[at + 1] === '-' && at + 2 < pattern.length) {
      const ends = [signed(pattern.charCodeAt(at)), signed(pattern.charCodeAt(at + 2))];
      const [low, high] = [Math.min(...ends), Math.max(...ends)];
      if (low < 0) table.fill(member, 256 + low, 257 + Math.min(high, -1));
      if (high >= 0) table.fill(member, Math.max(low, 0), high + 1);
      at += 2;
    } else table[pattern.charCodeAt(at)] = member;
  }
  return at;
}

/** Redis compares the ends of a range as C's `char`, which is signed on x86. */
function signed(byte: number): number {
  return byte < 128 ? byte : byte - 256;
}
