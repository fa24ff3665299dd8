/** The steps that `why` prints if missing members seem lost, and a restore is not the answer. */

import { advice, elsewhere, omnikv } from '../../../core/base/advice/index.ts';
import { nodeList } from '../../../core/admin/diagnosis/describe-diagnosis.ts';
import type { ClusterExplanation } from '../why/explain-cluster.ts';
import type { RecoveryStep } from '../../backup/cli/recovery-steps.ts';

/**
 * Returns undefined if no such step applies. A node that answers at a missing member's address may
 * belong to a cluster that still serves, so then no command is advised at all.
 */
export function stepsInsteadOfRestore({
  stuck,
  lostHalf,
  connections,
  members = [],
}: Explanation): readonly RecoveryStep[] | undefined {
  if (stuck.kind !== 'stuck') return undefined;
  const answered = (connections?.dials ?? []).filter(({ to, isAnswered }) => {
    return (
      isAnswered === true && members.some(({ pid, isAnswering }) => pid === to && !isAnswering)
    );
  });
  if (answered.length > 0) {
    const firstOfEach = answered.filter(
      (dial) => answered.find(({ to }) => to === dial.to) === dial,
    );
    return [
      ...firstOfEach.map(({ to, address, problem }) => {
        return {
          text: `An omnikv node answers at ${address}, the address of node ${to}: ${problem}.`,
        };
      }),
      {
        text: advice`A host that answers is not lost, and the cluster may have gone on there without this node. Before you change anything here, check on that host: ${elsewhere(omnikv`status`)}`,
      },
    ];
  }
  if (lostHalf === undefined) return undefined;
  const { lost, survivors, stopped, older, waitMs } = lostHalf;
  // `rescue` needs a survivor's host, where it would start the nodes that a rehearsal has stopped.
  const mayRescue =
    members.some(({ pid, isRemote }) => isRemote === true && lost.includes(pid)) &&
    members.some(({ pid, isRemote }) => isRemote !== true && survivors.includes(pid));
  const first = [
    ...(stopped.length > 0 ? [`Bring back ${nodeList(stopped)} first.`] : []),
    ...(older.length > 0 ? [`Restart ${nodeList(older)} with this version of omnikv first.`] : []),
    ...(waitMs > 0 && !mayRescue
      ? [`The command is accepted in ${Math.ceil(waitMs / 1_000)} s.`]
      : []),
  ];
  return [
    {
      text: `The cluster goes on by itself if enough members return. Otherwise ${nodeList(survivors)} can go on as the same cluster, with every acknowledged write.`,
    },
    {
      text: [
        `Keep ${nodeList(lost)} off for good, and make sure that nobody abandons members on that side, or two clusters would accept writes.`,
        ...first,
      ].join(' '),
      actions: [mayRescue ? omnikv`rescue` : omnikv`member abandon ${lost}`],
    },
  ];
}

type Explanation = Pick<ClusterExplanation, 'stuck' | 'lostHalf' | 'connections' | 'members'>;
