/**
 * Bounds the work of the patterns that the gateway matches itself, on the event loop that all its
 * clients share. A match can take (pattern length × subject length) steps.
 */

import type { Meter } from '../../engine/model/command.ts';
import { CommandError } from '../../engine/model/errors.ts';
import type { Glob } from '../../engine/model/glob.ts';
import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { MAX_GATEWAY_MATCH_WORK } from '../../../../core/base/limits.ts';

/** A match may always do this much work, so that a costly pattern cannot fail the ordinary ones. */
const FREE_WORK = 256;
const FREE_UNITS_PER_BYTE = 2;

export function freeWorkFor(subject: ByteString): number {
  return FREE_WORK + FREE_UNITS_PER_BYTE * subject.length;
}

/** Matches the patterns of one command. */
export class MatchMeter implements Pick<Meter, 'charge'> {
  #sharedWork = MAX_GATEWAY_MATCH_WORK;
  #freeWork = 0;

  /** Throws a `CommandError` if the match is costly, and the matches together exceed the limit. */
  matches(glob: Glob, subject: ByteString): boolean {
    this.#freeWork = freeWorkFor(subject);
    return glob.matches(subject, this);
  }

  charge(work: number): void {
    const excess = work - this.#freeWork;
    this.#freeWork = Math.max(0, -excess);
    if (excess <= 0 || (this.#sharedWork -= excess) >= 0) return;
    throw new CommandError(
      `ERR matching the pattern needs more than ${MAX_GATEWAY_MATCH_WORK} units of work; use a simpler one`,
    );
  }
}
