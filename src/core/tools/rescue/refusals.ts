/** The errors with which a rescue stops before it has changed anything. */

import { advice, elsewhere, omnikv, startNodes, type Advice } from '../../base/advice/index.js';
import { OmnikvError } from '../../base/errors.js';
import { nodesWithHosts } from '../../management/admin/index.js';
import type { UnreadableSource } from './archive-watch.js';
import type { RescuePlan } from './plan.js';

export function notRescued(reason: string, ...suggestions: readonly Advice[]): OmnikvError {
  return new OmnikvError('OMNIKV_NOT_RESCUED', `nothing was changed: ${reason}`, { suggestions });
}

/** Also covers the plans that would go on, for a command whose operator has confirmed another one. */
export function refusalOf(plan: RescuePlan, hosts: ReadonlyMap<number, string>): OmnikvError {
  const name = (...pids: readonly number[]): string => nodesWithHosts(pids, hosts);
  switch (plan.kind) {
    case 'healthy':
      return notRescued('the cluster has a leader again', omnikv`status`);
    case 'quorum':
      return notRescued('enough members run to elect a leader', omnikv`why`);
    case 'alive':
      return notRescued(
        `an omnikv node answers at the address of ${name(plan.pid)}, so that host is not lost`,
        advice`The cluster may have gone on there. Run ${elsewhere(omnikv`status`)} on that host.`,
      );
    case 'growing':
      return notRescued(
        `the archive ${plan.location} still grows, so the other members serve and this host is only cut off`,
        'Repair the network, or stop the other members for good and repeat the command.',
      );
    case 'replaced':
      return notRescued(
        `the restored cluster ${plan.successorId} has already replaced this one, and continues the archive ${plan.location}`,
        advice`If that cluster runs, ${{ kind: 'rejoin' }}.`,
        advice`If it is lost too, run ${omnikv`rescue ARCHIVE --cluster ${plan.successorId} --advertise HOST`} in an empty directory.`,
      );
    case 'start':
      return notRescued(
        `no write is lost if ${name(...plan.pids)} runs`,
        startNodes(),
        omnikv`rescue`,
      );
    case 'busy':
      return notRescued(`${name(plan.pid)} runs, but gives no status`, omnikv`why`);
    case 'elsewhere':
      return plan.isAgreed
        ? notRescued(
            `this node has agreed to a rescue on the host of ${name(plan.pid)}`,
            advice`Run ${elsewhere(omnikv`rescue`)} there again, which completes or repeats it.`,
            advice`If that host is lost too, keep it off, and run ${omnikv`rescue --take-over`}.`,
          )
        : notRescued(`${name(plan.pid)} has survived too, and its log is at least as new`, {
            kind: 'rescueOn',
            host: hosts.get(plan.pid) ?? `the host of node ${plan.pid}`,
          });
    case 'wait':
      return notRescued('a missing member has just given a sign of life', omnikv`why`);
    case 'lacksSource':
    case 'abandon':
    case 'restore':
      return notRescued('the members that answer have changed meanwhile', omnikv`rescue`);
  }
}

/** `directory` is the cluster directory, where the node's user may store a copy. */
export function lacksSources(sources: readonly UnreadableSource[], directory: string): OmnikvError {
  const problems = sources.map(({ name, problem }) => {
    return `${name} may have later writes, and cannot be read: ${problem}`;
  });
  const copy = `${directory}/archive-copy`;
  const remedies = sources.flatMap(({ remote, advice: own }): readonly Advice[] => {
    if (remote === undefined) return own;
    const { host, path } = remote;
    return [{ kind: 'copyArchive', host, path, copy }, omnikv`rescue ${copy}`];
  });
  const paste = advice`An archive's key and a bucket's AWS_ variables can be pasted at a terminal, or piped into ${omnikv`rescue --stdin`}. Neither is stored.`;
  return notRescued(
    problems.join('; '),
    ...remedies,
    ...(sources.every(({ needsNoSecret }) => needsNoSecret) ? [] : [paste]),
    advice`If what cannot be read is lost too, go on without it: ${omnikv`rescue --skip-unreadable`}`,
  );
}
