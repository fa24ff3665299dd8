/** A node's zone and leader priority, as flags and `OMNIKV_ZONE` set them. */

import { OmnikvError } from '../base/errors.ts';
import { DEFAULT_LEADER_ZONE_PRIORITY } from '../base/limits.ts';
import { ALLOWED_ZONE, isZoneName } from '../base/zones.ts';

export interface Placement {
  readonly zone?: string | undefined;
  readonly leaderPriority?: number | undefined;
}

export interface PlacementFlags extends Placement {
  /** If set, only the nodes of this zone get `leaderPriority`, which then has a default. */
  readonly leaderZone?: string | undefined;
}

/** An empty value is no zone. `source` names the flag or variable. Throws `OMNIKV_USAGE`. */
export function parseZone(text: string | undefined, source: string): string | undefined {
  if (text === undefined || text === '') return undefined;
  if (isZoneName(text)) return text;
  const message = `${source} is ${JSON.stringify(text)}; allowed: ${ALLOWED_ZONE}`;
  throw new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: ['Use a name such as fra or eu-central-1a.'],
  });
}

/** Throws `OMNIKV_USAGE` if the variable holds no valid name. */
export function zoneOfEnvironment(): string | undefined {
  return parseZone(process.env.OMNIKV_ZONE, 'OMNIKV_ZONE');
}

/** The priority that the flags give a node in `zone`, or undefined if they give it none. */
export function priorityIn(zone: string | undefined, flags: PlacementFlags): number | undefined {
  const { leaderZone, leaderPriority } = flags;
  if (leaderZone === undefined) return leaderPriority;
  return zone === leaderZone ? (leaderPriority ?? DEFAULT_LEADER_ZONE_PRIORITY) : undefined;
}

/**
 * What `init` and `join` write into a new node's file. A zone from the environment decides whether
 * the node is in the leader's zone, but is not written, because the node reads it at every start.
 */
export function placementToWrite(flags: PlacementFlags): Placement {
  const { zone } = flags;
  return { zone, leaderPriority: priorityIn(zone ?? zoneOfEnvironment(), flags) };
}

/** The placement in a node's configuration, for the file of the node that takes its place. */
export function placementOf(config: {
  readonly zone?: string | undefined;
  readonly omniPaxos: { readonly leaderPriority: number };
}): Placement {
  return { zone: config.zone, leaderPriority: config.omniPaxos.leaderPriority || undefined };
}
