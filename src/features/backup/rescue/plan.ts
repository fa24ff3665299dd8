/**
 * Decides what `omnikv rescue` does, from what it has seen of the members and the archives. The
 * command asks again after each wait, after the operator's answer, and just before its point of no
 * return. This module is pure.
 */

import { meetsEveryQuorum, type Membership } from '../../../core/base/membership.ts';
import { newestSurvivor } from '../../../core/admin/index.ts';
import type { LogPosition } from '../../../core/log/omnipaxos/model/newest-log.ts';

export type NodeFacts = { readonly pid: number; readonly isHere: boolean } & (
  | { readonly state: 'running'; readonly log: LogPosition }
  /** Only a node on this host is known to be stopped, or to have data that cannot be read. */
  | { readonly state: 'stopped'; readonly log: LogPosition }
  | { readonly state: 'unreadable' }
  /** The node runs and gives no status, as when it is starting or paused. */
  | { readonly state: 'busy' }
  /** An omnikv certificate was presented at the node's address, but not by a running member. */
  | { readonly state: 'answering' }
  | {
      readonly state: 'silent';
      readonly silentMs: number;
      readonly connection?: 'refused' | 'accepted' | undefined;
    }
);

/** What an archive itself shows, or what its archiver reports. */
export interface ArchiveFacts {
  readonly location: string;
  /** Whether its log has become longer, or its leader has confirmed a later time, since the command first looked. */
  readonly hasGrown: boolean;
  /** How long it is known not to have grown. */
  readonly quietMs: number;
  /** The restored cluster that continues this archive, if one does. */
  readonly successorId: string | undefined;
}

export interface Survey {
  readonly membership: Omit<Membership, 'configurationId'>;
  readonly hasLeader: boolean;
  /** The members, and the node of this host even if it is not a member. */
  readonly nodes: readonly NodeFacts[];
  /** The survivor whose rescue this host's node has agreed to. */
  readonly agreedTo: number | undefined;
  readonly archives: readonly ArchiveFacts[];
  /** Whether a source that may have later writes cannot be read, and the operator has not waived it. */
  readonly lacksSource: boolean;
}

export type RescuePlan =
  /** A leader serves. */
  | { readonly kind: 'healthy' }
  /** Enough members run to elect a leader. */
  | { readonly kind: 'quorum' }
  | { readonly kind: 'alive'; readonly pid: number }
  | { readonly kind: 'growing'; readonly location: string }
  | { readonly kind: 'replaced'; readonly location: string; readonly successorId: string }
  /** With these nodes running, no write needs to be lost. */
  | { readonly kind: 'start'; readonly pids: readonly number[] }
  | { readonly kind: 'busy'; readonly pid: number }
  | { readonly kind: 'wait'; readonly waitMs: number; readonly hasEveryWrite: boolean }
  /** The rescue belongs on the host of another survivor. */
  | { readonly kind: 'elsewhere'; readonly pid: number; readonly isAgreed: boolean }
  | { readonly kind: 'lacksSource' }
  | ({ readonly kind: 'abandon' | 'restore' } & Loss);

export interface Loss {
  readonly lost: readonly number[];
  readonly survivors: readonly number[];
  /** The shortest silence of a lost node on another host. Undefined if there is no such node. */
  readonly silentMs: number | undefined;
  /** The lost nodes whose addresses refuse connections, so that their hosts may be up. */
  readonly refusing: readonly number[];
  /** The lost nodes whose addresses accept connections, and then give no answer. */
  readonly accepting: readonly number[];
  /** Only a running survivor gets the archivers' reports. */
  readonly isAnyRunning: boolean;
}

/** An archive that was current this long after the members fell silent has not ended with them. */
const OUTLIVED_MS = 10_000;

/** `silenceMs` is how long the lost members and the archives must have given no sign of life. */
export function planRescue(survey: Survey, silenceMs: number): RescuePlan {
  const { membership, nodes, archives, agreedTo } = survey;
  if (survey.hasLeader) return { kind: 'healthy' };
  const sign = signOfLife(survey);
  if (sign !== undefined) return sign;
  const busy = nodes.find(({ state }) => state === 'busy');
  if (busy !== undefined) return { kind: 'busy', pid: busy.pid };

  const withData = nodes.filter((node) => 'log' in node);
  const left = withData.filter(({ pid }) => membership.members.includes(pid));
  const survivors = left.map(({ pid }) => pid);
  const isQuorum = left.length >= Math.max(membership.readQuorumSize, membership.writeQuorumSize);
  const hasEveryWrite = left.length > 0 && meetsEveryQuorum(left.length, membership);
  const stopped = left.filter(({ state }) => state === 'stopped').map(({ pid }) => pid);
  if (hasEveryWrite && stopped.length > 0) return { kind: 'start', pids: stopped };
  if (hasEveryWrite && isQuorum) return { kind: 'quorum' };

  const silences = nodes.flatMap((node) => (node.state === 'silent' ? node.silentMs : []));
  const quietMs = Math.min(...archives.map((archive) => archive.quietMs));
  const waitMs = silenceMs - Math.min(...silences, quietMs);
  // In a partition, a missing source is not the problem, and each new copy of an archive is stale again.
  const mayBeCutOff =
    quietMs < silenceMs && silences.length > 0 && quietMs + OUTLIVED_MS < Math.min(...silences);
  if (!hasEveryWrite) {
    if (agreedTo !== undefined) return { kind: 'elsewhere', pid: agreedTo, isAgreed: true };
    const newest = withData.length === 0 ? undefined : newestSurvivor(withData);
    if (newest?.isHere === false) return { kind: 'elsewhere', pid: newest.pid, isAgreed: false };
    if (survey.lacksSource && !mayBeCutOff) return { kind: 'lacksSource' };
  }
  if (waitMs > 0) return { kind: 'wait', waitMs, hasEveryWrite };
  const lost = membership.members.filter((pid) => !survivors.includes(pid));
  const silentMs = silences.length === 0 ? undefined : Math.min(...silences);
  const withConnection = (connection: 'refused' | 'accepted'): readonly number[] =>
    nodes.flatMap((node) =>
      node.state === 'silent' && node.connection === connection ? node.pid : [],
    );
  const isAnyRunning = nodes.some(({ state }) => state === 'running');
  return {
    kind: hasEveryWrite ? 'abandon' : 'restore',
    lost,
    survivors,
    silentMs,
    refusing: withConnection('refused'),
    accepting: withConnection('accepted'),
    isAnyRunning,
  };
}

function signOfLife({ nodes, archives }: Survey): RescuePlan | undefined {
  const answering = nodes.find(({ state }) => state === 'answering');
  if (answering !== undefined) return { kind: 'alive', pid: answering.pid };
  for (const { location, hasGrown, successorId } of archives) {
    if (successorId !== undefined) return { kind: 'replaced', location, successorId };
    if (hasGrown) return { kind: 'growing', location };
  }
  return undefined;
}
