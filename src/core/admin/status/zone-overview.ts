/** Says what the loss of the worst zone would cost, for every front end. This module is pure. */

import type { FlexibleQuorum } from '../../base/membership.ts';
import {
  lossCostOf,
  ZONE_LOSS_COSTS,
  zonesOf,
  type PlacedMember,
  type Zone,
  type ZoneLossCost,
} from '../../base/zones.ts';

export interface ZoneOverview {
  /** Empty if the zone of a member is unknown. */
  readonly zones: readonly (Zone & {
    /** No member of the zone takes part in the cluster now. */
    readonly isDown: boolean;
  })[];
  /** The cost of the worst zone now. Null if the zone of a member is unknown. */
  readonly worstLossCost: ZoneLossCost | null;
  readonly summary: string;
  /** Set if the loss of a zone can lose acknowledged writes. */
  readonly warning: string | null;
}

/** Returns undefined if no member has a zone. */
export function zoneOverviewOf(
  members: readonly PlacedMember[],
  quorum: FlexibleQuorum,
): ZoneOverview | undefined {
  const unplaced = members.filter(({ zone }) => zone === undefined).map(({ pid }) => pid);
  if (unplaced.length === members.length) return undefined;
  const absent = absentOf(members);
  const zones = zonesOf(members, quorum)?.map((zone) => {
    return { ...zone, isDown: zone.members.every((pid) => absent.includes(pid)) };
  });
  if (zones === undefined) {
    const summary = `no zone is known for ${listOf('node', unplaced)}, so the cost of losing a zone is unknown`;
    return { zones: [], worstLossCost: null, summary, warning: null };
  }
  const assumptions = lookalikeZones(members).map((names) => {
    return `if ${names.join(' and ')} are different places`;
  });
  const risky = zones.filter(({ lossCost }) => lossCost === 'writes');
  return {
    zones,
    worstLossCost: worstOf(zones),
    summary: [summarize(zones, members, quorum), ...assumptions].join(', '),
    warning: risky.length === 0 ? null : `${lossOf(risky)} can lose acknowledged writes`,
  };
}

/** Returns each group of names that differ only in case. Such names count as separate zones. */
export function lookalikeZones(members: readonly { readonly zone?: string | undefined }[]) {
  const names = [...new Set(members.flatMap(({ zone }) => zone ?? []))].sort();
  return [...new Set(names.map((name) => name.toLowerCase()))]
    .map((folded) => names.filter((name) => name.toLowerCase() === folded))
    .filter((group) => group.length > 1);
}

function worstOf(zones: readonly Zone[]): ZoneLossCost {
  return ZONE_LOSS_COSTS.findLast((cost) => zones.some((zone) => zone.lossCost === cost))!;
}

function summarize(
  zones: ZoneOverview['zones'],
  members: readonly PlacedMember[],
  quorum: FlexibleQuorum,
): string {
  const down = zones.filter(({ isDown }) => isDown);
  const rest = zones.filter(({ isDown }) => !isDown);
  // If the whole cluster is stopped, only its placement is worth describing.
  if (rest.length === 0) {
    return describeWorst(
      zones.map((zone) => ({ ...zone, lossCost: zone.usualLossCost })),
      [],
    );
  }
  if (down.length === 0) return describeWorst(zones, absentOf(members));
  const names = down.map(({ name }) => name);
  const isOut = `${listOf('zone', names)} ${down.length === 1 ? 'is' : 'are'} down or cut off`;
  const outside = members.filter(({ pid }) => rest.some((zone) => zone.members.includes(pid)));
  switch (lossCostOf(outside, members.length, quorum)) {
    case 'writes':
      return `${isOut}, and may have acknowledged writes that the other nodes lack`;
    case 'outage':
      return `${isOut}; the other nodes have every acknowledged write, but too few work to form a quorum`;
    case 'nothing':
      return `${isOut}; ${describeWorst(rest, absentOf(members))}`;
  }
}

function absentOf(members: readonly PlacedMember[]): number[] {
  return members.filter(({ isWorking }) => !isWorking).map(({ pid }) => pid);
}

function describeWorst(zones: readonly Zone[], absent: readonly number[]): string {
  const cost = worstOf(zones);
  const worst = zones.filter(({ lossCost }) => lossCost === cost);
  if (cost === 'nothing') return 'the loss of any one zone would cost nothing';
  if (cost === 'writes') {
    return `${lossOf(worst)} would stop the cluster, and can lose acknowledged writes`;
  }
  const usual = worst.filter(({ usualLossCost }) => usualLossCost === 'outage');
  if (usual.length > 0 && absent.length === 0) {
    return `${lossOf(usual)} would stop the cluster until an admin acts, and lose no write`;
  }
  const verb = absent.length === 1 ? 'is' : 'are';
  return `while ${listOf('node', absent)} ${verb} missing, ${lossOf(worst)} would leave no quorum`;
}

function lossOf(zones: readonly Zone[]): string {
  return `the loss of zone ${zones.map(({ name }) => name).join(' or ')}`;
}

/** Formats "zone a" or "nodes 1, 3 and 5". */
function listOf(noun: string, items: readonly (string | number)[]): string {
  if (items.length === 1) return `${noun} ${items[0]}`;
  return `${noun}s ${items.slice(0, -1).join(', ')} and ${items.at(-1)}`;
}
