/** Common ways to compare replies that are unordered or random. */

import { formatDouble } from '../../../../../src/features/redis/engine/model/double.ts';
import type { WireReply } from './exchange.ts';

/** Sorts the elements of an aggregate, in groups of `width`. */
export function unordered(reply: WireReply, width = 1): WireReply {
  if (!Array.isArray(reply)) return reply;
  const groups: string[] = [];
  for (let at = 1; at < reply.length; at += width)
    groups.push(reply.slice(at, at + width).join(' '));
  return [reply[0]!, ...groups.sort()];
}

export function unorderedPage(reply: WireReply, width = 1): WireReply {
  return Array.isArray(reply) ? reply.map((part) => unordered(part, width)) : reply;
}

/** Keeps the types and lengths of a reply, and its errors. */
export function shapeOf(reply: WireReply): WireReply {
  return Array.isArray(reply) ? reply.map(shapeOf) : reply.replace(/^([$,]).*/s, '$1');
}

/** For a few scores, Redis prints more digits than are needed, or another last digit. */
const LONG_NUMBER = /^[$,]-?(?:\d+\.\d+|[\d.]+e[+-]?\d+|\d{16,})$/;
const REWORDED_ERRORS = /^-ERR (Unbalanced|timeout is) (?:'?xread|negative|out of range).*/is;

/** Hides the spelling of scores, and the wording of the errors in which omnikv follows Redis 7.0. */
export function withoutSpelling(reply: WireReply): WireReply {
  if (Array.isArray(reply)) return reply.map(withoutSpelling);
  if (LONG_NUMBER.test(reply)) return `${reply[0]!}${Number(reply.slice(1))}`;
  return reply.replace(REWORDED_ERRORS, '-ERR $1');
}

/**
 * Redis 7.0 prints a score with 17 digits. Returns true if two replies, as JSON, differ only in
 * numbers for which `ours` has the text that Redis 7.4 gives the same double.
 */
export function differsOnlyInScores(ours: string, theirs: string): boolean {
  const [own, other] = [ours, theirs].map((json) => json.split(/(\d+(?:\.\d+)?(?:e[+-]\d+)?)/));
  const isScore = (text: string, at: number) =>
    at % 2 === 1 && /[.e]/.test(text) && own![at] === formatDouble(Number(text));
  return (
    own!.length === other!.length &&
    other!.every((text, at) => text === own![at] || isScore(text, at))
  );
}
