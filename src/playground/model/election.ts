/**
 * How near a server is to starting an election. A countdown would mislead, because a timeout alone
 * starts none: the server must lack a leader, hear a majority, and hear of no leader from it.
 */

import type { ServerState, State } from './state.js';
import { named } from './wording.js';

export const ELECTION_CONDITIONS = 3;

interface Nearness {
  /** How many of the conditions hold, counted in their order. */
  readonly metCount: number;
  readonly text: string;
}

export function nearnessOf(
  { role, lacksLeader, heard }: ServerState,
  { servers }: State,
): Nearness {
  if (role === 'crashed') return { metCount: 0, text: 'A crashed server starts no election.' };
  if (!lacksLeader) {
    const text =
      role === 'candidate'
        ? 'Its own election is under way.'
        : 'It has no reason for an election, as far as it knows.';
    return { metCount: 0, text };
  }
  const lack = 'It has no working leader';
  if (heard.length + 1 <= servers.length / 2)
    return { metCount: 1, text: `${lack}, but no majority has answered its heartbeats.` };
  const happy = heard
    .filter(({ isHappy }) => isHappy)
    .map(({ pid }) => pid)
    .sort();
  if (happy.length > 0)
    return {
      metCount: 2,
      text: `${lack}, and hears a majority. But ${named('server', happy)} still reported a leader.`,
    };
  return {
    metCount: 3,
    text: `${lack}, and nor has the majority that it hears. It may run at its next timeout.`,
  };
}
