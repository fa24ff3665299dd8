/** Common ways to compare replies that are unordered or random. */

import type { WireReply } from './exchange.js';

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
