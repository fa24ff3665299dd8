/** The error that sets the exit status of `why`. */

import { omnikv, showLogs } from '../../core/base/advice/index.js';
import { OmnikvError } from '../../core/base/errors.js';
import {
  adviceIn,
  blockedWritesError,
  hasRetired,
  withImpact,
} from '../../core/management/admin/findings/findings.js';
import { checkHosts } from '../../core/management/admin/findings/readings/members.js';
import type { ClusterExplanation } from '../../core/management/admin/index.js';
import { lostMajority } from './render-status.js';
import { commandsOf } from './render-why.js';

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
