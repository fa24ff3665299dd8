/** Decides whether a node should get requests, which also paces a rolling upgrade. */

import type { Replica } from '../../../core/node/replica/replica.ts';
import { formatDuration } from '../../../core/base/text.ts';
import type { Symptom } from '../../../core/store/wire/node-status.ts';

export type ReadinessSource = Pick<
  Replica,
  'status' | 'isMember' | 'isStopping' | 'isLoading' | 'hasCaughtUp'
>;

/**
 * Returns why the node is not ready, or undefined if it is. A ready node is a member that serves as
 * the leader, or that keeps up with a leader that it hears directly or through a neighbour. A
 * stalled disk makes a node unready. A slow one does not, because all disks may be slow at once.
 */
export function whyNotReady(
  replica: ReadinessSource,
  symptoms: readonly Symptom[] = [],
): string | undefined {
  if (replica.isStopping) return 'the node is stopping';
  const stall = symptoms.find(({ kind }) => kind === 'stalledDisk');
  if (stall !== undefined) {
    return `the disk has stalled: a sync has not ended for ${formatDuration(stall.durationMs)}`;
  }
  if (replica.isLoading) return 'the node is loading a snapshot';
  if (!replica.isMember) return 'the node is not a member';
  const { role, isServing, election, peers } = replica.status();
  if (isServing) return undefined;
  const isHeardByPeer = peers.some(({ lastReply }) => lastReply?.isHappy === true);
  if (role === 'leader') {
    if (election.hasQuorum) return 'the node is becoming the leader';
    // A leader that was replaced behind a cut link stays in its role, and relays requests (X7).
    if (!isHeardByPeer) return 'the node leads, but reaches no quorum';
  } else if (!election.isHappy && !isHeardByPeer) return 'the node knows no leader with a quorum';
  return replica.hasCaughtUp ? undefined : 'the node is catching up';
}
