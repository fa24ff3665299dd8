/** omnikv's text formats for link faults and ballots. */

import type { LinkTrouble, Trouble } from './scenario.ts';

/** Renders the content of `run/links.json`, which the nodes read. */
export function linksFileOf(troubles: readonly LinkTrouble[]): string {
  const faults = troubles.map(({ from, to, trouble }) => ({ from, to, ...faultOf(trouble) }));
  return `${JSON.stringify({ faults, resets: [] })}\n`;
}

function faultOf(trouble: Trouble): Readonly<Record<string, boolean | number>> {
  switch (trouble.kind) {
    case 'cut':
      return { isCut: true };
    case 'drop':
      return { dropProbability: trouble.probability };
    case 'delay':
      return { delayMs: trouble.delayMs };
  }
}

/** Parses a ballot such as `c1.n4.p0@2` into numbers, the most significant first. */
export function roundOf(ballot: string): readonly number[] {
  return (ballot.match(/\d+/g) ?? []).map(Number);
}
