/**
 * The nearest of some words, for "did you mean".
 *
 * Only words at an edit distance of at most two count: a farther guess is noise, and a guess is
 * never acted upon.
 */

import { editDistance } from '../../core/text.js';

const MAX_DISTANCE = 2;

/** Of words that are equally near, the one that begins most like the typed one. */
export function nearest(word: string, candidates: readonly string[]): string | undefined {
  // Typed words can be long; no candidate is, and the work is the product of both lengths.
  if (word.length > 64) return undefined;
  const typed = word.toLowerCase();
  const near = candidates.flatMap((candidate) => {
    const distance = editDistance(typed, candidate.toLowerCase());
    // A short word is near to everything: "a" must not suggest "del".
    const isNear = distance <= MAX_DISTANCE && distance < Math.max(candidate.length - 1, 1);
    const beginning = sameBeginning(typed, candidate.toLowerCase());
    return isNear ? [{ candidate, distance, beginning }] : [];
  });
  near.sort((a, b) => a.distance - b.distance || b.beginning - a.beginning);
  return near[0]?.candidate;
}

function sameBeginning(left: string, right: string): number {
  let length = 0;
  while (length < left.length && left[length] === right[length]) length += 1;
  return length;
}
