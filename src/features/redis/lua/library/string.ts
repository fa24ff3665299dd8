/** The `string` library. Letters are those of ASCII, as in C's default locale. */

import {
  failOnArgument,
  functionArgument,
  intArgument,
  longArgument,
  MAX_VALUES,
  stringArgument,
} from '../runtime/arguments.ts';
import { call } from '../runtime/calls.ts';
import { cellOf, setCell } from '../runtime/journal.ts';
import {
  allocate,
  charge,
  allocateString,
  chargeComparison,
  chargeScan,
} from '../runtime/meter.ts';
import { toText } from '../runtime/numbers.ts';
import { index } from '../runtime/operators.ts';
import { fail, nativeSite } from '../runtime/stack.ts';
import { repeat, StringBuilder, stringOfBytes, substring } from '../runtime/strings.ts';
import {
  firstOf,
  isTruthy,
  LuaFunction,
  type LuaTable,
  NO_VALUES,
  type Result,
  typeName,
  type Value,
} from '../runtime/values.ts';
import type { Members } from './define.ts';
import { format } from './format.ts';
import { Matcher, NO_MATCH } from './matcher.ts';

const REPLACEMENT_SITE = nativeSite(12);
const NON_ASCII = /[\x80-\xff]/;
/** A pattern is plain text unless a special character comes before its first zero byte. */
const SPECIAL_OR_ZERO = /[$%(*+\-.?[^\0]/;

export const STRING: Members = {
  byte,
  char: (args) =>
    stringOfBytes(args.length, (at) => {
      const code = intArgument(args, at);
      return code >= 0 && code <= 255 ? code : failOnArgument(at, 'invalid value');
    }),
  // Redis cannot load a dumped function either, so only the signature of the format is returned.
  dump: (args) =>
    typeof functionArgument(args, 0).code === 'function'
      ? fail('unable to dump given function')
      : '\x1bLuaQ',
  find: (args) => search(args, true),
  format,
  gfind: gmatch,
  gmatch,
  gsub,
  len: (args) => stringArgument(args, 0).length,
  lower: (args) => changeCase(stringArgument(args, 0), false),
  match: (args) => search(args, false),
  rep: (args) => repeat(stringArgument(args, 0), intArgument(args, 1)),
  reverse: (args) => {
    const text = stringArgument(args, 0);
    return stringOfBytes(text.length, (at) => text.charCodeAt(text.length - 1 - at));
  },
  sub: (args) => {
    const text = stringArgument(args, 0);
    const first = positionIn(text, longArgument(args, 1));
    return substring(text, Math.max(first - 1, 0), positionIn(text, longArgument(args, 2, -1)));
  },
  upper: (args) => changeCase(stringArgument(args, 0), true),
};

/** Resolves a position that counts from the end if it is negative. */
function positionIn(text: string, position: number): number {
  return position >= 0 ? position : Math.max(0, text.length + position + 1);
}

function byte(args: Value[]): Result {
  const text = stringArgument(args, 0);
  const first = positionIn(text, longArgument(args, 1, 1));
  const end = Math.min(text.length, positionIn(text, longArgument(args, 2, first)));
  const start = Math.max(first - 1, 0);
  if (end - start === 1) return text.charCodeAt(start);
  if (end - start + args.length > MAX_VALUES) fail('stack overflow (string slice too long)');
  const codes: Value[] = [];
  for (let at = start; at < end; at++) codes.push(text.charCodeAt(at));
  charge(codes.length);
  return codes;
}

function changeCase(text: string, isUpper: boolean): string {
  allocateString(text.length);
  chargeScan(text.length);
  if (!NON_ASCII.test(text)) return isUpper ? text.toUpperCase() : text.toLowerCase();
  const first = isUpper ? 97 : 65;
  return stringOfBytes(text.length, (at) => {
    const code = text.charCodeAt(at);
    return code >= first && code < first + 26 ? code ^ 32 : code;
  });
}

function search(args: Value[], isFind: boolean): Result {
  const text = stringArgument(args, 0);
  const pattern = stringArgument(args, 1);
  const position = positionIn(text, longArgument(args, 2, 1));
  const from = Math.min(Math.max(position - 1, 0), text.length);
  chargeScan(pattern.length);
  if (isFind && (isTruthy(args[3]) || (SPECIAL_OR_ZERO.exec(pattern)?.[0] ?? '\0') === '\0')) {
    const start = findPlain(text, pattern, from);
    return start < 0 ? undefined : [start + 1, start + pattern.length];
  }
  const matcher = new Matcher(text, pattern, true);
  for (let start = from; start <= (matcher.isAnchored ? from : text.length); start++) {
    const end = matcher.matchAt(start);
    if (end === NO_MATCH) continue;
    if (!isFind) return matcher.captures(start, end, 1);
    return [start + 1, end, ...matcher.captures(start, end, 0)];
  }
  return undefined;
}

/** `indexOf` with the whole needle can take quadratic time, which could not be charged. */
function findPlain(text: string, needle: string, from: number): number {
  if (needle === '') return from;
  const first = needle.charAt(0);
  for (let at = from; ; at++) {
    const start = text.indexOf(first, at);
    chargeComparison((start < 0 ? text.length : start) - at);
    if (start < 0 || start + needle.length > text.length) return -1;
    let length = 1;
    while (
      length < needle.length &&
      text.charCodeAt(start + length) === needle.charCodeAt(length)
    ) {
      length++;
    }
    charge(2 + (length >> 1));
    if (length === needle.length) return start;
    at = start;
  }
}

function gmatch(args: Value[]): Result {
  let [text, pattern] = [stringArgument(args, 0), stringArgument(args, 1)];
  let matcher = new Matcher(text, pattern, false);
  // The iterator keeps the matcher and its captures alive.
  allocate(1_024);
  const from = cellOf(0);
  const next = (): Result => {
    for (let start = from.value; start <= text.length; start++) {
      const end = matcher.matchAt(start);
      if (end === NO_MATCH) continue;
      setCell(from, end === start ? end + 1 : end);
      return matcher.captures(start, end, 1);
    }
    return NO_VALUES;
  };
  return new LuaFunction(next, NO_VALUES, (replace) => {
    [text, pattern] = [replace(text), replace(pattern)];
    matcher = new Matcher(text, pattern, false);
  });
}

function gsub(args: Value[]): Result {
  const text = stringArgument(args, 0);
  const matcher = new Matcher(text, stringArgument(args, 1), true);
  const maxCount = intArgument(args, 3, text.length + 1);
  const replacement = typeof args[2] === 'object' ? args[2] : toText(args[2]);
  if (replacement === undefined) failOnArgument(2, 'string/function/table expected');
  const output = new StringBuilder();
  let count = 0;
  let copied = 0;
  for (let start = 0; count < maxCount && start <= text.length;) {
    const end = matcher.matchAt(start);
    if (end !== NO_MATCH) {
      count++;
      output.add(substring(text, copied, start));
      copied = end;
      if (typeof replacement === 'string') expand(replacement, matcher, text, start, end, output);
      else output.add(lookUp(replacement, matcher, start, end) ?? substring(text, start, end));
    }
    start = Math.max(end, start + 1);
    if (matcher.isAnchored) break;
  }
  output.add(text.slice(copied));
  return [output.finish(), count];
}

/** Adds a replacement string, in which `%0` stands for the match and `%1` for the first capture. */
function expand(
  template: string,
  matcher: Matcher,
  text: string,
  start: number,
  end: number,
  output: StringBuilder,
): void {
  let at = 0;
  for (let mark = template.indexOf('%'); mark >= 0; mark = template.indexOf('%', at)) {
    output.add(template.slice(at, mark));
    // Lua reads the terminating zero byte after a final percent sign.
    const char = mark + 1 < template.length ? template.charAt(mark + 1) : '\0';
    if (char === '0') output.add(substring(text, start, end));
    else if (char < '0' || char > '9') output.add(char);
    else output.add(toText(matcher.capture(Number(char) - 1, start, end))!);
    at = mark + 2;
  }
  output.add(template.slice(at));
}

/** Returns undefined if the match stays as it is. */
function lookUp(
  source: LuaTable | LuaFunction,
  matcher: Matcher,
  start: number,
  end: number,
): string | undefined {
  const value =
    source instanceof LuaFunction
      ? firstOf(call(source, matcher.captures(start, end, 1), REPLACEMENT_SITE))
      : index(source, matcher.capture(0, start, end), REPLACEMENT_SITE);
  if (!isTruthy(value)) return undefined;
  return toText(value) ?? fail(`invalid replacement value (a ${typeName(value)})`);
}
