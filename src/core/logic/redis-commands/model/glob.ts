/**
 * The patterns of KEYS, SCAN and PSUBSCRIBE, which match bytes: `*`, `?`, `[a-z]`, `[^a]` and `\`
 * escapes.
 *
 * The pattern is interpreted in place, so it needs no memory. A match takes at most (pattern length
 * × subject length) steps. A regular expression could take exponential time.
 */

import type { ByteString } from '../../../base/codec/byte-string.js';
import { MAX_KEY_BYTES } from '../../../base/limits.js';
import type { Meter } from './command.js';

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

export class Glob {
  readonly #pattern: ByteString;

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
      const end = next < pattern.length ? matchToken(pattern, next, subject.charCodeAt(at)) : -next;
      steps += Math.abs(end) - next;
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

/** A class without a closing bracket extends to the end of the pattern. */
function matchClass(pattern: ByteString, from: number, byte: number): number {
  const { length } = pattern;
  const isNegated = pattern.charCodeAt(from) === CARET;
  let isListed = false;
  let at = isNegated ? from + 1 : from;
  for (; at < length && pattern.charCodeAt(at) !== CLOSING_BRACKET; at++) {
    const first = pattern.charCodeAt(at);
    if (first === BACKSLASH && at + 1 < length) {
      at += 1;
      if (pattern.charCodeAt(at) === byte) isListed = true;
    } else if (at + 2 < length && pattern.charCodeAt(at + 1) === DASH) {
      at += 2;
      if (isBetween(signed(byte), signed(first), signed(pattern.charCodeAt(at)))) isListed = true;
    } else if (first === byte) isListed = true;
  }
  const end = Math.min(at + 1, length);
  return isListed === isNegated ? -end : end;
}

function isBetween(number: number, a: number, b: number): boolean {
  return number >= Math.min(a, b) && number <= Math.max(a, b);
}

/** Redis compares the ends of a range as C's `char`, which is signed on x86. */
function signed(byte: number): number {
  return byte < 128 ? byte : byte - 256;
}
