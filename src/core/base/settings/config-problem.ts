/**
 * Problems in a configuration. One error reports all that were found, so that the user can fix them
 * together.
 */

import type { Advice } from '../advice/index.ts';
import { OmnikvError } from '../errors.ts';

export interface ConfigProblem {
  /** Where the problem is, such as `config/node1.toml:3` or `OmniPaxosConfig`. */
  readonly place: string;
  readonly message: string;
}

const MAX_SHOWN = 40;

export function configError(
  problems: readonly ConfigProblem[],
  suggestions: readonly Advice[],
): OmnikvError {
  const lines = problems.map((problem) => `${problem.place}: ${problem.message}`);
  return new OmnikvError('OMNIKV_INVALID_CONFIG', lines.join('\n'), { suggestions });
}

/** Shortens a value to one line of limited length, for use in a message. */
export function shown(raw: string): string {
  const line = raw.replaceAll(/\s+/g, ' ');
  return line.length > MAX_SHOWN ? `${line.slice(0, MAX_SHOWN - 1)}…` : line;
}
