/**
 * A zone is a label for the nodes that can fail together, such as a data centre. No quorum depends
 * on it, so a wrong label can only make a wrong report.
 */

import { MAX_ZONE_LENGTH } from './limits.ts';
import type { FlexibleQuorum } from './membership.ts';

export const ALLOWED_ZONE = `a name of at most ${MAX_ZONE_LENGTH} letters, digits, ".", "_" and "-" that starts with a letter or digit`;

/** Accepts every value of a Kubernetes label, and nothing that a shell or a terminal interprets. */
export function isZoneName(value: unknown): value is string {
  if (typeof value !== 'string' || value.length > MAX_ZONE_LENGTH) return false;
  return /^[A-Za-z0-9][\w.-]*$/.test(value);
}

/** What the loss of a zone costs, from best to worst. The index is the value of the metric. */
export const ZONE_LOSS_COSTS = ['nothing', 'outage', 'writes'] as const;
export type ZoneLossCost = (typeof ZONE_LOSS_COSTS)[number];

export interface PlacedMember {
  readonly pid: number;
  readonly zone: string | undefined;
  /** Whether the member could be part of a quorum now. */
  readonly isWorking: boolean;
}

export interface Zone {
  readonly name: string;
  readonly members: readonly number[];
  /** What the loss of this zone would cost now. */
  readonly lossCost: ZoneLossCost;
  /** What it costs while all other members work. */
  readonly usualLossCost: ZoneLossCost;
}

/** Returns the zones by name, or undefined if the zone of a member is unknown. */
export function zonesOf(
  members: readonly PlacedMember[],
  quorum: FlexibleQuorum,
): readonly Zone[] | undefined {
  const names = members.flatMap(({ zone }) => zone ?? []);
  if (names.length === 0 || names.length < members.length) return undefined;
  return [...new Set(names)].sort().map((name) => {
    const outside = members.filter(({ zone }) => zone !== name);
    const recovered = outside.map(() => ({ isWorking: true }));
    return {
      name,
      members: members.filter(({ zone }) => zone === name).map(({ pid }) => pid),
      lossCost: lossCostOf(outside, members.length, quorum),
      usualLossCost: lossCostOf(recovered, members.length, quorum),
    };
  });
}

/** What it costs if only `survivors` remain of all members. */
export function lossCostOf(
  survivors: readonly Pick<PlacedMember, 'isWorking'>[],
  memberCount: number,
  { readQuorumSize, writeQuorumSize }: FlexibleQuorum,
): ZoneLossCost {
  // The lost members could form a write quorum. A survivor that is down still has its disk.
  if (survivors.length + writeQuorumSize <= memberCount) return 'writes';
  const workingCount = survivors.filter(({ isWorking }) => isWorking).length;
  return workingCount >= Math.max(readQuorumSize, writeQuorumSize) ? 'nothing' : 'outage';
}
