/** The flags with which `init`, `join` and `run` say where a node is, and whether it should lead. */

import { integer, string } from '@oclif/core/flags';
import { OmnikvError } from '../../core/base/errors.ts';
import { DEFAULT_LEADER_ZONE_PRIORITY, MAX_PID } from '../../core/base/limits.ts';
import {
  parseZone,
  placementToWrite,
  zoneOfEnvironment,
  type Placement,
  type PlacementFlags,
} from '../../core/config/placement.ts';

interface ParsedFlags {
  readonly zone: string | undefined;
  readonly 'leader-priority': number | undefined;
  readonly 'leader-zone': string | undefined;
}

export function placementFlags(
  zone = { description: "the node's data centre or availability zone", helpValue: 'NAME' },
) {
  return {
    zone: string(zone),
    'leader-priority': integer({
      description: 'the leadership returns to the node with the highest priority (0)',
      helpValue: 'N',
      min: 0,
      max: MAX_PID,
    }),
    'leader-zone': string({
      description: `prefer a leader in this zone: its nodes get the priority ${DEFAULT_LEADER_ZONE_PRIORITY}, or --leader-priority`,
      helpValue: 'NAME',
    }),
  };
}

/** Throws `OMNIKV_USAGE`. */
export function placementFlagsOf(flags: ParsedFlags): PlacementFlags {
  return {
    zone: parseZone(flags.zone, '--zone'),
    leaderPriority: flags['leader-priority'],
    leaderZone: parseZone(flags['leader-zone'], '--leader-zone'),
  };
}

/** The settings for the file of a new node. Throws `OMNIKV_USAGE`. */
export function newPlacementOf(flags: ParsedFlags): Placement {
  const given = placementFlagsOf(flags);
  if (given.leaderZone !== undefined && (given.zone ?? zoneOfEnvironment()) === undefined) {
    throw new OmnikvError('OMNIKV_USAGE', '--leader-zone needs the zone of the node', {
      suggestions: ['Add --zone NAME, or set OMNIKV_ZONE.'],
    });
  }
  return placementToWrite(given);
}
