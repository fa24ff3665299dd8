/** The error that sets the exit status of `why`. */

import { omnikv, showLogs } from '../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { adviceIn, blockedWritesError, hasRetired, withImpact } from '../findings/findings.ts';
import { checkHosts } from '../findings/readings/members.ts';
import type { ClusterExplanation } from '../why/explain-cluster.ts';
import { lostMajority } from './render-status.ts';
import { commandsOf } from './render-why.ts';

const MOVED =
  'If the addresses have changed, give the new ones in --members, or as seeds in config/cluster.toml, and restart the nodes.';

export function whyError(
  { stuck, findings = [], damaged = [], connections, lostHalf, deadNodes }: ClusterExplanation,
  dataDirectory: string | undefined,
): OmnikvError | undefined {
  switch (stuck.kind) {
    case 'moves':
      return blockedWritesError(findings);
    case 'willMove':
      return new OmnikvError('OMNIKV_NO_QUORUM', 'no node leads with a quorum yet', {
        suggestions: [omnikv`wait --for leader`],
      });
    case 'stuck': {
      const [smallest] = stuck.remedies.sets;
      const { needed, nodeCount, withoutData, unreachable } = stuck;
      const isLost = smallest === undefined && nodeCount - withoutData.length < needed;
      if (isLost && dataDirectory !== undefined) {
        return lostMajority({ lost: withoutData.length, of: nodeCount }, dataDirectory, lostHalf);
      }
      // A damaged node has just called a member, so its network and its address are not the problem.
      const silent = unreachable.filter((pid) => !damaged.includes(pid));
      const dials = (connections?.dials ?? []).filter(({ to }) => !damaged.includes(to));
      const check = silent.length > 0 ? checkHosts(silent) : showLogs();
      const remedies = [
        ...(smallest === undefined ? [check] : commandsOf(smallest.remedies)),
        ...(silent.length + dials.length > 0 ? [MOVED] : []),
      ];
      const suggestions = [
        ...adviceIn(withImpact(findings, 'sickness')),
        ...(deadNodes?.some(hasRetired) === true ? [] : remedies),
      ];
      const message = `no ${unreachable.length > 0 ? 'reachable ' : ''}node reaches a quorum of ${needed}`;
      return new OmnikvError('OMNIKV_NO_QUORUM', message, { suggestions });
    }
  }
}
