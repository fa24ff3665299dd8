/**
 * The patterns of KEYS, SCAN and PSUBSCRIBE, which match bytes: `*`, `?`, `[a-z]`, `[^a]` and `\`
 * escapes.
 *
 * The pattern is interpreted in place, and only a long class of characters gets a table. A match takes
 * at most (pattern length × subject length) steps. A regular expression could take exponential time.
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { MAX_KEY_BYTES } from '../../../../core/base/limits.ts';
import type { Meter } from './command.ts';

const STAR = 0x2a;
const DASH = 0x2d;
const QUESTION_MARK = 0x3f;
const OPENING_BRACKET = 0x5b;
const BACKSLASH = 0x5c;
const CLOSING_BRACKET = 0x5d;
const CARET = 0x5e;

/** A long match is charged in instalments, so that the meter can stop it. */
const STEPS_PER_CHARGE = 4_096;
const STEPS_PER_WORK = 2;
/** A class of this length gets a table, which then needs about as much memory as the class itself. */
const LONG_CLASS_BYTES = 512;

interface ClassTable {
  /** The position after the class. */
  readonly end: number;
  /** Has 1 at the `rankOf` each byte that the class matches. */
  readonly members: Uint8Array;
}

export class Glob {
  readonly #pattern: ByteString;
  /** The long classes that a match has reached, by the position of their opening bracket. */
  #tables: Map<number, ClassTable> | undefined;

  constructor(pattern: ByteString) {
    this.#pattern = pattern;
  }

  /** The bytes with which every match begins, up to the longest prefix that a credential can have. */
  get prefix(): ByteString {
    const pattern = this.#pattern;
    let prefix = '';
    for (let at = 0; at < pattern.length && prefix.length < MAX_KEY_BYTES; at++) {
      if ('*?['.includes(pattern[at]!)) break;
      if (pattern[at] === '\\' && at + 1 < pattern.length) at += 1;
      prefix += pattern[at]!;
    }
    return prefix;
  }

  /** Pass a meter unless the length of the pattern has a small bound. */
  matches(subject: ByteString, meter?: Pick<Meter, 'charge'>): boolean {
    const pattern = this.#pattern;
    if (pattern === '*') return true;
    // Redis matches the empty string with no other run of stars.
    if (subject === '') return pattern === '';
    let next = 0;
    let at = 0;
    // After a mismatch, only the latest star needs to consume one more byte.
    let afterStar = -1;
    let starEnd = 0;
    let steps = 0;
    for (;;) {
      if (++steps >= STEPS_PER_CHARGE) {
        meter?.charge(Math.ceil(steps / STEPS_PER_WORK));
        steps = 0;
      }
      if (next < pattern.length && pattern.charCodeAt(next) === STAR) {
        afterStar = next += 1;
        starEnd = at;
        if (next === pattern.length) at = subject.length;
        continue;
      }
      if (at === subject.length) break;
      const byte = subject.charCodeAt(at);
      const table = this.#tables?.get(next);
      let end: number;
      if (table === undefined) {
        end = next < pattern.length ? matchToken(pattern, next, byte) : -next;
        const tokenBytes = Math.abs(end) - next;
        steps += tokenBytes;
        if (tokenBytes >= LONG_CLASS_BYTES)
          (this.#tables ??= new Map()).set(next, tableOf(pattern, next));
      } else end = table.members[rankOf(byte)] === 1 ? table.end : -table.end;
      if (end > 0) {
        next = end;
        at += 1;
      } else if (afterStar < 0) break;
      else {
        next = afterStar;
        at = starEnd += 1;
      }
    }
    meter?.charge(1 + Math.ceil(steps / STEPS_PER_WORK));
    return at === subject.length && next === pattern.length;
  }
}

/** Returns the position after the token at `from`, negated if the token does not match the byte. */
function matchToken(pattern: ByteString, from: number, byte: number): number {
  const first = pattern.charCodeAt(from);
  if (first === OPENING_BRACKET) return matchClass(pattern, from + 1, byte);
  if (first === QUESTION_MARK) return from + 1;
  const at = first === BACKSLASH && from + 1 < pattern.length ? from + 1 : from;
  return pattern.charCodeAt(at) === byte ? at + 1 : -(at + 1);
}

function tableOf(pattern: ByteString, bracketAt: number): ClassTable {
  const listed = new Uint8Array(256);
  const end = Math.abs(matchClass(pattern, bracketAt + 1, 0, listed));
  const isNegated = pattern.charCodeAt(bracketAt + 1) === CARET;
  return { end, members: isNegated ? listed.map((each) => 1 - each) : listed };
}

/**
 * A class without a closing bracket extends to the end of the pattern. `listed` gets 1 at the rank of
 * each byte that the class lists.
 */
function matchClass(pattern: ByteString, from: number, byte: number, listed?: Uint8Array): number {
  const rank = rankOf(byte);
  const { length } = pattern;
  const isNegated = pattern.charCodeAt(from) === CARET;
  let isListed = false;
  let at = isNegated ? from + 1 : from;
  for (; at < length && pattern.charCodeAt(at) !== CLOSING_BRACKET; at++) {
    const isEscape = pattern.charCodeAt(at) === BACKSLASH && at + 1 < length;
    if (isEscape) at += 1;
    const first = rankOf(pattern.charCodeAt(at));
    if (!isEscape && at + 2 < length && pattern.charCodeAt(at + 1) === DASH) at += 2;
    const last = rankOf(pattern.charCodeAt(at));
    const low = Math.min(first, last);
    const high = Math.max(first, last);
    if (rank >= low && rank <= high) isListed = true;
    if (listed === undefined) continue;
    if (low === high) listed[low] = 1;
    else listed.fill(1, low, high + 1);
  }
  const end = Math.min(at + 1, length);
  return isListed === isNegated ? -end : end;
}

/** Redis compares the ends of a range as C's `char`, which is signed on x86, so byte 128 comes first. */
function rankOf(byte: number): number {
  return byte ^ 128;
}
