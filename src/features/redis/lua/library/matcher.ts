/** Matches Lua patterns by backtracking. Every step is charged, so no pattern can run unbounded. */

import { charge, chargeScan } from '../runtime/meter.ts';
import { fail } from '../runtime/stack.ts';
import { beforeZero, substring } from '../runtime/strings.ts';
import type { Value } from '../runtime/values.ts';

const MAX_CAPTURES = 32;
/** Each capture and each quantifier that has alternatives left needs a level of recursion. */
export const MAX_DEPTH = 200;

export const NO_MATCH = -1;
// A capture that has no length stores one of these instead.
const UNFINISHED = -1;
const POSITION = -2;

const PERCENT = 37;
const CARET = 94;
const DASH = 45;
const DOT = 46;
const OPEN_SET = 91;
const CLOSE_SET = 93;

/** For the letter of each class, a table that has 1 for the bytes in the class. */
const CLASSES = new Array<Uint8Array | undefined>(256).fill(undefined);
for (const [letter, members] of Object.entries({
  a: /[A-Za-z]/,
  c: /[^ -~\x80-\xff]/,
  d: /\d/,
  l: /[a-z]/,
  p: /[!-/:-@[-`{-~]/,
  s: /[\t-\r ]/,
  u: /[A-Z]/,
  w: /[A-Za-z\d]/,
  x: /[A-Fa-f\d]/,
  z: /\0/,
})) {
  const table = new Uint8Array(256).map((_, byte) =>
    Number(members.test(String.fromCharCode(byte))),
  );
  CLASSES[letter.charCodeAt(0)] = table;
  CLASSES[letter.toUpperCase().charCodeAt(0)] = table.map((isMember) => 1 - isMember);
}

function isInClass(byte: number, letter: number): boolean {
  const table = CLASSES[letter];
  return table === undefined ? byte === letter : table[byte] === 1;
}

/** In the methods, `at` is a position in the subject, and `item` is a position in the pattern. */
export class Matcher {
  private readonly subject: string;
  readonly isAnchored: boolean;
  private readonly pattern: string;
  private readonly starts: number[] = [];
  private readonly lengths: number[] = [];
  private captureCount = 0;

  constructor(subject: string, pattern: string, canAnchor: boolean) {
    this.subject = subject;
    charge(36);
    this.pattern = beforeZero(pattern);
    this.isAnchored = canAnchor && pattern.startsWith('^');
  }

  /** Returns the end of the match that starts at `start`, or `NO_MATCH`. */
  matchAt(start: number): number {
    this.captureCount = 0;
    return this.match(start, this.isAnchored ? 1 : 0, 0);
  }

  /** Returns a capture of the last match. In a pattern without captures, the first is the match. */
  capture(index: number, start: number, end: number): string | number {
    if (index >= this.captureCount) {
      return index === 0 ? substring(this.subject, start, end) : fail('invalid capture index');
    }
    const from = this.starts[index]!;
    const length = this.lengths[index]!;
    if (length === UNFINISHED) fail('unfinished capture');
    return length === POSITION ? from + 1 : substring(this.subject, from, from + length);
  }

  captures(start: number, end: number, minCount: 0 | 1): Value[] {
    const values: Value[] = [];
    const count = Math.max(this.captureCount, minCount);
    charge(2 + count);
    for (let i = 0; i < count; i++) values.push(this.capture(i, start, end));
    return values;
  }

  private match(start: number, firstItem: number, depth: number): number {
    if (depth > MAX_DEPTH) fail('pattern too complex');
    const { pattern, subject } = this;
    let at = start;
    let item = firstItem;
    while (at !== NO_MATCH && item < pattern.length) {
      charge(2);
      const char = pattern.charAt(item);
      if (char === '(') return this.openCapture(at, item + 1, depth + 1);
      if (char === ')') return this.closeCapture(at, item + 1, depth + 1);
      if (char === '$' && item === pattern.length - 1) return at === subject.length ? at : NO_MATCH;
      const escaped = char === '%' ? pattern.charAt(item + 1) : '';
      if (escaped === 'b') {
        at = this.matchBalanced(at, item + 2);
        item += 4;
      } else if (escaped === 'f') {
        if (pattern.charAt(item + 2) !== '[') fail("missing '[' after '%f' in pattern");
        const end = this.endOfClass(item + 2);
        if (!this.isFrontier(at, item + 2, end)) return NO_MATCH;
        item = end;
      } else if (escaped >= '0' && escaped <= '9') {
        at = this.matchEarlierCapture(at, Number(escaped) - 1);
        item += 2;
      } else {
        const end = this.endOfClass(item);
        const quantifier = pattern.charAt(end);
        const isMatch = this.matchesByte(at, item, end);
        if (quantifier === '*' || quantifier === '-' || quantifier === '?') {
          if (isMatch) return this.matchRepeated(at, item, end, depth + 1);
          item = end + 1;
        } else if (!isMatch) {
          return NO_MATCH;
        } else if (quantifier === '+') {
          return this.matchRepeated(at + 1, item, end, depth + 1);
        } else {
          at++;
          item = end;
        }
      }
    }
    return at;
  }

  /** Matches the class from `item` to `end` as often as its quantifier allows, and then the rest. */
  private matchRepeated(start: number, item: number, end: number, depth: number): number {
    const quantifier = this.pattern.charAt(end);
    let at = start;
    if (quantifier === '-') {
      for (; ; at++) {
        const result = this.match(at, end + 1, depth);
        if (result !== NO_MATCH || !this.matchesByte(at, item, end)) return result;
      }
    }
    if (quantifier === '?') at++;
    else while (this.matchesByte(at, item, end)) at++;
    for (; at >= start; at--) {
      const result = this.match(at, end + 1, depth);
      if (result !== NO_MATCH) return result;
    }
    return NO_MATCH;
  }

  private openCapture(at: number, item: number, depth: number): number {
    if (this.captureCount === MAX_CAPTURES) fail('too many captures');
    const isPosition = this.pattern.charAt(item) === ')';
    this.starts[this.captureCount] = at;
    this.lengths[this.captureCount++] = isPosition ? POSITION : UNFINISHED;
    const result = this.match(at, isPosition ? item + 1 : item, depth);
    if (result === NO_MATCH) this.captureCount--;
    return result;
  }

  private closeCapture(at: number, item: number, depth: number): number {
    let index = this.captureCount - 1;
    while (index >= 0 && this.lengths[index] !== UNFINISHED) index--;
    if (index < 0) fail('invalid pattern capture');
    this.lengths[index] = at - this.starts[index]!;
    const result = this.match(at, item, depth);
    if (result === NO_MATCH) this.lengths[index] = UNFINISHED;
    return result;
  }

  private matchEarlierCapture(at: number, index: number): number {
    if (index < 0 || index >= this.captureCount || this.lengths[index] === UNFINISHED) {
      fail('invalid capture index');
    }
    const start = this.starts[index]!;
    const length = this.lengths[index]!;
    if (length === POSITION) return NO_MATCH;
    chargeScan(length);
    const captured = substring(this.subject, start, start + length);
    return this.subject.startsWith(captured, at) ? at + length : NO_MATCH;
  }

  private matchBalanced(start: number, item: number): number {
    const { pattern, subject } = this;
    if (item + 1 >= pattern.length) fail('unbalanced pattern');
    const open = pattern.charCodeAt(item);
    const close = pattern.charCodeAt(item + 1);
    if (subject.charCodeAt(start) !== open) return NO_MATCH;
    let level = 1;
    let at = start + 1;
    for (; at < subject.length && level > 0; at++) {
      const byte = subject.charCodeAt(at);
      if (byte === close) level--;
      else if (byte === open) level++;
    }
    charge((at - start) >> 1);
    return level === 0 ? at : NO_MATCH;
  }

  /** The subject counts as surrounded by zero bytes. */
  private isFrontier(at: number, item: number, end: number): boolean {
    const before = at === 0 ? 0 : this.subject.charCodeAt(at - 1);
    const after = at === this.subject.length ? 0 : this.subject.charCodeAt(at);
    return !this.isInSet(before, item, end) && this.isInSet(after, item, end);
  }

  private endOfClass(item: number): number {
    const { pattern } = this;
    const code = pattern.charCodeAt(item);
    if (code === PERCENT) {
      if (item + 1 === pattern.length) fail("malformed pattern (ends with '%')");
      return item + 2;
    }
    if (code !== OPEN_SET) return item + 1;
    let end = pattern.charCodeAt(item + 1) === CARET ? item + 2 : item + 1;
    // The first member of a set may be a closing bracket.
    do {
      end += pattern.charCodeAt(end) === PERCENT ? 2 : 1;
    } while (end < pattern.length && pattern.charCodeAt(end) !== CLOSE_SET);
    charge((end - item) >> 1);
    if (end >= pattern.length) fail("malformed pattern (missing ']')");
    return end + 1;
  }

  private matchesByte(at: number, item: number, end: number): boolean {
    if (at >= this.subject.length) return false;
    charge(1);
    const byte = this.subject.charCodeAt(at);
    const code = this.pattern.charCodeAt(item);
    if (code === PERCENT) return isInClass(byte, this.pattern.charCodeAt(item + 1));
    if (code === OPEN_SET) return this.isInSet(byte, item, end);
    return code === DOT || code === byte;
  }

  private isInSet(byte: number, item: number, end: number): boolean {
    const { pattern } = this;
    charge((end - item) >> 1);
    const isNegated = pattern.charCodeAt(item + 1) === CARET;
    for (let i = item + (isNegated ? 2 : 1); i < end - 1; i++) {
      const code = pattern.charCodeAt(i);
      let isMember = code === byte;
      if (code === PERCENT) {
        isMember = isInClass(byte, pattern.charCodeAt(++i));
      } else if (pattern.charCodeAt(i + 1) === DASH && i + 2 < end - 1) {
        i += 2;
        isMember = code <= byte && byte <= pattern.charCodeAt(i);
      }
      if (isMember) return !isNegated;
    }
    return isNegated;
  }
}
