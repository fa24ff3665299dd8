/** Readings of the nodes' processes, files and progress. */

import {
  advice,
  omnikv,
  recoverNodes,
  replaceNodes,
  restartNodes,
  showLogs,
  type Advice,
} from '../../../../core/base/advice/index.ts';
import { adviceFor } from '../../../../core/base/errors.ts';
import {
  describeSnapshotStep,
  nodeList,
} from '../../../../core/admin/diagnosis/describe-diagnosis.ts';
import {
  describeFailures,
  withFailureRemedies,
} from '../../../../core/admin/diagnosis/failures.ts';
import type { NodeState } from '../../../../core/admin/nodes/managed-cluster.ts';
import { quorumSize } from '../../../../core/admin/status/cluster-overview.ts';
import type { NodeView } from '../../../../core/admin/status/cluster-status.ts';
import { describeDifference } from '../../../../core/admin/status/compare-states.ts';
import { staleNotes } from '../../../../core/admin/status/staleness.ts';
import { pidsOf, together, withVerb, type Facts, type Reading } from './reading.ts';

/** Smaller lags are not reported, because under load a follower is always slightly behind. */
const LAG_TO_MENTION = 10_000;

/** The advice for nodes on other hosts that do not answer. */
export function checkHosts(pids: readonly number[]): string {
  return `check the network, and the ${pids.length === 1 ? 'host' : 'hosts'} of ${nodeList(pids)}`;
}

function inState(
  state: NodeState,
  actionsFor: (pids: readonly number[], facts: Facts) => readonly Advice[],
  words: string = state,
): Reading {
  return (facts) =>
    together(
      facts.overview.nodes.filter((node) => node.state === state),
      (pids) => ({ sentence: `${withVerb(pids)} ${words}`, actions: actionsFor(pids, facts) }),
    );
}

export const down = inState('down', (pids, { status }) => {
  const canStart = ({ pid, hasData, failure }: NodeView): boolean =>
    pids.includes(pid) &&
    hasData &&
    failure?.code !== 'OMNIKV_CORRUPT_DATA' &&
    failure?.code !== 'OMNIKV_LOGS_DIFFER';
  const startable = pidsOf(status.nodes.filter(canStart));
  return startable.length === 0 ? [] : [recoverNodes(...startable)];
});

export const paused = inState('paused', (pids) => [omnikv`resume ${pids.join(',')}`]);
export const starting = inState('starting', () => [omnikv`wait --for synced`]);
export const unreachable = inState('unreachable', (pids) => [checkHosts(pids)]);
export const foreignProcess = inState(
  'stale',
  (pids) => [showLogs(...pids)],
  'not the process that its run file names',
);

export const unsupported: Reading = ({ status }) =>
  together(
    status.nodes.filter(({ isUnsupported }) => isUnsupported),
    (pids) => ({
      sentence: `${withVerb(pids, 'runs', 'run')} a release that this one cannot talk to`,
      actions: [advice`install the other nodes' release there, and run ${restartNodes(...pids)}`],
    }),
  );

export const silent: Reading = ({ overview, status }) => {
  const explained = pidsOf(status.nodes.filter(({ isUnsupported }) => isUnsupported));
  const nodes = overview.nodes.filter(({ pid, state, isAnswering, symptoms }) => {
    return (
      state === 'running' && !isAnswering && symptoms === undefined && !explained.includes(pid)
    );
  });
  return together(nodes, (pids) => ({
    sentence: `${withVerb(pids, 'does', 'do')} not answer`,
    actions: [nodes.some(({ isRemote }) => isRemote) ? checkHosts(pids) : showLogs(...pids)],
  }));
};

export const died: Reading = ({ status }) => {
  const dead = status.nodes.filter(({ failure }) => failure !== undefined);
  // No remedy for the cause of death helps a node whose data has gone since.
  const withData = dead.filter(({ hasData }) => hasData);
  return together(dead, (pids) => ({
    sentence: `${nodeList(pids)} died`,
    details: describeFailures(dead),
    actions: withFailureRemedies(withData, []),
  }));
};

export const dataGone: Reading = ({ status, overview }) => {
  const lost = pidsOf(overview.nodes.filter(({ hasData }) => !hasData));
  // Only a quorum of the other members can add a replacement.
  const canReplace = lost.length > 0 && overview.nodes.length - lost.length >= quorumSize(overview);
  return together(
    status.nodes.filter(({ hasData }) => !hasData),
    (pids) => ({
      sentence: `the data of ${nodeList(pids)} is gone`,
      details: pids.map((pid) => `node ${pid}: data/node${pid} is gone`),
      actions: canReplace ? [replaceNodes(...lost)] : [],
    }),
  );
};

export const statesDiffer: Reading = ({ status: { difference } }) => {
  if (difference === undefined) return [];
  const actions = [adviceFor('OMNIKV_STATES_DIFFER')];
  return [{ nodes: difference.groups.flat(), sentence: describeDifference(difference), actions }];
};

export const behind: Reading = ({ overview, leader }) =>
  overview.nodes.flatMap(({ pid, lag = 0 }) => {
    if (leader === undefined || pid === leader.pid || lag < LAG_TO_MENTION) return [];
    return { nodes: [pid], sentence: `node ${pid} lacks ${lag} decided entries` };
  });

export const catchingUp: Reading = ({ overview }) =>
  overview.snapshotSteps.map((step) => ({
    nodes: [step.pid],
    sentence: describeSnapshotStep(step),
  }));

export const noFaultTolerance: Reading = ({ overview, leader }) => {
  // A single node obviously tolerates no failure.
  const { length } = overview.nodes;
  const isFragile = leader !== undefined && length > 1 && length === quorumSize(overview);
  return isFragile ? [{ sentence: 'cannot survive any node failure' }] : [];
};

export const outdated: Reading = ({ status }) => {
  const details = staleNotes(status);
  const nodes = details.length === 0 ? [] : status.nodes.filter((node) => node.status);
  return together(nodes, (pids) => ({
    sentence: `${nodeList(pids)} may lack later writes`,
    details,
  }));
};

export const joining: Reading = ({ overview }) =>
  overview.outsiders.flatMap(({ pid, standing, isRemote }) => {
    if (standing !== 'joining') return [];
    const remove = omnikv`member remove ${pid}`;
    const action = isRemote
      ? advice`it joins while it runs; to abandon it: ${remove}`
      : advice`if the change of members was interrupted, repeat it or run ${remove}`;
    return { nodes: [pid], sentence: `node ${pid} is not a member yet`, actions: [action] };
  });

export const removed: Reading = ({ overview, status }) =>
  overview.outsiders.flatMap(({ pid, standing, isRemote }) => {
    if (standing !== 'removed') return [];
    // A removal would leave the new node on ports that firewalls and clients do not know.
    const isReplaced = status.nodes.some(
      (node) => node.pid === pid && node.replacedBy !== undefined,
    );
    const action = isReplaced
      ? advice`if its replacement was interrupted, repeat it: ${omnikv`member replace ${pid}`}`
      : advice`repeat the interrupted change, or stop the node and move its data aside: ${omnikv`member remove ${pid}`}`;
    const sentence = `node ${pid} is no longer a member`;
    return { nodes: [pid], sentence, actions: isRemote ? [] : [action] };
  });

export const problem: Reading = ({ status }) =>
  status.nodes.flatMap(({ pid, problem: text }) => {
    return text === undefined ? [] : { nodes: [pid], sentence: `node ${pid}: ${text}` };
  });

export const configInvalid: Reading = ({ status }) =>
  together(
    status.nodes.filter((node) => node.isConfigInvalid),
    (pids) => ({
      sentence: `${withVerb(pids, 'has', 'have')} an invalid configuration file`,
      actions: [advice`correct it before the next start, and check it: ${omnikv`config`}`],
    }),
  );

export const configChanged: Reading = ({ status }) =>
  status.nodes
    .filter((node) => node.isConfigChanged && node.problem === undefined)
    .map(({ pid }) => ({
      nodes: [pid],
      sentence: `node ${pid}: config/node${pid}.toml has changed since the node started`,
      actions: [advice`to apply it: ${restartNodes(pid)}`],
    }));

export const dataOpenToAll: Reading = ({ status }) =>
  together(
    status.nodes.filter((node) => node.isDataOpenToAll),
    (pids) => ({
      sentence: `${nodeList(pids)}: the disk keeps no permissions, so every user of this machine may read and change the data`,
    }),
  );
