/**
 * The settings that all servers of a cluster must share. If they differed, two groups of servers
 * could decide different entries.
 *
 * The membership is stored with the data, compared at every start, and exchanged in the handshake
 * between nodes. It contains exactly what quorum calculations depend on. Timeouts and priorities
 * may differ between servers.
 */

/**
 * Quorum sizes whose sum exceeds the number of servers, so that every read quorum overlaps every
 * write quorum.
 */
export interface FlexibleQuorum {
  /** The number of servers whose promise a new leader needs in the Prepare phase. */
  readonly readQuorumSize: number;
  /** The number of servers that must accept an entry before it is decided. */
  readonly writeQuorumSize: number;
}

/** The servers of a cluster and its quorum sizes. */
export interface Membership extends FlexibleQuorum {
  readonly configurationId: number;
  /** The ids of all servers, in ascending order. */
  readonly members: readonly number[];
}

/**
 * A membership and its position in the log. A stop sign ends one configuration and starts the next.
 */
export interface Configuration extends Membership {
  /** The index of the first entry that this configuration decides. */
  readonly sinceIdx: number;
  /** The highest id that any member has ever had. Ids are never reused. */
  readonly lastPid: number;
}

export interface MembershipOptions {
  readonly configurationId: number;
  readonly pid: number;
  readonly peers: readonly number[];
  /** Default: majorities. */
  readonly flexibleQuorum?: FlexibleQuorum | undefined;
}

export function membershipOf(options: MembershipOptions): Membership {
  const { configurationId, pid, peers, flexibleQuorum } = options;
  const members = [pid, ...peers].sort((a, b) => a - b);
  const majority = Math.floor(members.length / 2) + 1;
  const { readQuorumSize, writeQuorumSize } = flexibleQuorum ?? {
    readQuorumSize: majority,
    writeQuorumSize: majority,
  };
  return { configurationId, members, readQuorumSize, writeQuorumSize };
}

/**
 * Whether any `count` of the members include one server of every read quorum and of every write
 * quorum. Together they then hold every decided entry, and nothing is decided without them (M18).
 */
export function meetsEveryQuorum(
  count: number,
  { members, readQuorumSize, writeQuorumSize }: Omit<Membership, 'configurationId'>,
): boolean {
  return count + Math.min(readQuorumSize, writeQuorumSize) > members.length;
}

/** The first setting in which two memberships differ, with both values. */
export interface MembershipDifference {
  readonly key: 'configuration_id' | 'members' | 'flexible_quorum';
  readonly ours: string;
  readonly theirs: string;
}

/** Returns the first difference, or undefined if the memberships are equal. */
export function differenceOf(
  ours: Membership,
  theirs: Membership,
): MembershipDifference | undefined {
  const keys = ['configuration_id', 'members', 'flexible_quorum'] as const;
  return keys
    .map((key) => ({ key, ours: textOf(ours, key), theirs: textOf(theirs, key) }))
    .find((difference) => difference.ours !== difference.theirs);
}

function textOf(membership: Membership, key: MembershipDifference['key']): string {
  const { configurationId, members, readQuorumSize, writeQuorumSize } = membership;
  switch (key) {
    case 'configuration_id':
      return String(configurationId);
    case 'members':
      return members.join(', ');
    case 'flexible_quorum':
      return `${readQuorumSize} to lead and ${writeQuorumSize} to accept`;
  }
}
