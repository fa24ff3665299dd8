/** Renders the result of `why` as text and as JSON. */

import { renderAdvice } from '../../core/base/advice/index.js';
import type { ClusterExplanation } from '../../core/management/admin/index.js';
import type {
  Remedy,
  RemedySet,
  SmallestRemedies,
} from '../../core/management/admin/diagnosis/remedies.js';
import type {
  Answer,
  LeaderExplanation,
  NoLeaderExplanation,
  PeerAnswer,
  Restraint,
} from '../../core/management/admin/diagnosis/why-leader.js';
import type { StuckExplanation } from '../../core/management/admin/diagnosis/why-stuck.js';
import {
  describeCandidates,
  describeRemark,
  inBallot,
  nodeList,
} from '../../core/management/admin/diagnosis/describe-diagnosis.js';
import { describeConnections } from '../../core/management/admin/diagnosis/connections.js';
import {
  adviceOn,
  describeSymptom,
} from '../../core/management/admin/diagnosis/describe-symptoms.js';
import { printable } from '../../core/base/text.js';
import type { JsonObject } from '../terminal/output.js';
import {
  describeFailures,
  withFailureRemedies,
} from '../../core/management/admin/diagnosis/failures.js';

/** Explains why the cluster is stuck, or else why the leader leads and what problems remain. */
export function renderWhy(why: ClusterExplanation): string[] {
  const { leader, stuck, deadNodes = [], sickNodes = [], connections } = why;
  const sick = [
    ...sickNodes.map(describeSymptom),
    ...adviceOn(sickNodes).map((line) => `  ${line}`),
  ];
  const dials = connections === undefined ? [] : describeConnections(connections).map(printable);
  const remedies = withFailureRemedies(deadNodes, []).map((remedy) => `  ${renderAdvice(remedy)}`);
  const deaths = [...describeFailures(deadNodes), ...remedies];
  if (stuck.kind === 'stuck') return [...renderWhyStuck(stuck), ...sick, ...dials, ...deaths];
  const [, ...remarks] = renderWhyStuck(stuck);
  return [...renderWhyLeader(leader), ...remarks, ...sick, ...dials, ...deaths];
}

export function whyToJson(why: ClusterExplanation): JsonObject {
  const { leader, stuck, deadNodes } = why;
  return {
    ...whyLeaderToJson(leader),
    ...whyStuckToJson(stuck),
    deadNodes,
    sickNodes: why.sickNodes ?? [],
    failedDials: why.connections?.dials,
    because: renderWhy(why),
  };
}

/**
 * Without a leader, the deprecated `why leader` lists every node with its state, not only the
 * running ones.
 */
export function whyLeaderCommandToJson(why: ClusterExplanation): JsonObject {
  const { leader, stuck } = why;
  if (leader.kind !== 'noLeader' || stuck.kind !== 'stuck') return whyToJson(why);
  const nodes = leader.nodes.map((node) => ({
    ...node,
    missing: [],
    ...stuck.nodes.find(({ pid }) => pid === node.pid),
  }));
  return { ...whyToJson(why), nodes };
}

export function renderWhyLeader(why: LeaderExplanation | NoLeaderExplanation): string[] {
  if (why.kind === 'noLeader') return renderNoLeader(why);
  const { pid, ballot, peers, followCount, needed, hasQuorum, restraints } = why;
  const nodes = peers.length + 1;
  const noun = nodes === 1 ? 'node' : 'nodes';
  const follow = `${followCount} of ${nodes} ${noun} ${followCount === 1 ? 'follows' : 'follow'} it`;
  const leads = `node ${pid} leads${inBallot(ballot?.n)}`;
  return [
    hasQuorum ? leads : `${leads}, but reaches no quorum`,
    ...peers.map((peer) => `  node ${peer.pid} ${describeAnswer(peer.answer)}`),
    `${follow}, itself included; to decide it needs ${needed}`,
    ...describeRestraints(restraints),
  ];
}

function renderNoLeader({ needed, nodes }: NoLeaderExplanation): string[] {
  const candidates = nodes.filter((node) => node.isCandidate).map(({ pid }) => pid);
  return [
    `no node leads; to take over a node needs answers from ${needed}, itself included`,
    ...nodes.map(({ pid, state, reached, peers }) => {
      if (state !== 'running') return `  node ${pid} is ${state}`;
      return `  node ${pid} reaches ${reached}${becauseOf(peers)}`;
    }),
    ...(candidates.length > 0 ? [describeCandidates(candidates)] : []),
  ];
}

/**
 * Groups the unreachable peers by reason, which keeps the output readable even for seven isolated
 * nodes.
 */
function becauseOf(peers: readonly PeerAnswer[]): string {
  const of = (kind: Answer['kind']) => {
    const pids = peers.filter(({ answer }) => answer.kind === kind).map(({ pid }) => pid);
    return pids.length === 0 ? undefined : nodeList(pids);
  };
  const [cut, silent] = [of('cut'), of('silent')];
  const absent = peers.flatMap(({ pid, answer }) => {
    return answer.kind === 'notRunning' ? [`node ${pid} is ${answer.state}`] : [];
  });
  const parts = [
    ...(cut === undefined ? [] : [`cut from ${cut}`]),
    ...(silent === undefined ? [] : [`no answer from ${silent}`]),
    ...absent,
  ];
  return parts.length === 0 ? '' : `: ${parts.join(', ')}`;
}

function describeAnswer(answer: Answer): string {
  switch (answer.kind) {
    case 'follows':
      return 'answers its heartbeats and follows it';
    case 'followsOther': {
      const { n, pid } = answer.ballot;
      return `answers its heartbeats and follows ballot ${n} of node ${pid}`;
    }
    case 'answers':
      return 'answers its heartbeats';
    case 'notRunning':
      return `is ${answer.state}`;
    case 'cut':
      return `does not answer: ${answer.links.join(' and ')} is cut`;
    case 'silent':
      return 'does not answer';
  }
}

function describeRestraints(restraints: LeaderExplanation['restraints']): string[] {
  const of = (kind: Restraint['kind']) => {
    return restraints.filter(({ restraint }) => restraint.kind === kind).map(({ pid }) => pid);
  };
  const hearing = of('hearsLeader');
  const free = of('none');
  return [
    ...(hearing.length === 0
      ? []
      : [
          `${nodeList(hearing)} ${hearing.length === 1 ? 'hears' : 'hear'} it: no reason to take over`,
        ]),
    ...restraints.flatMap(({ pid, restraint }) => {
      if (restraint.kind === 'hearsHappy') {
        const { through } = restraint;
        const report = through.length === 1 ? 'reports' : 'report';
        return [
          `node ${pid} has no contact with the leader, but does not take over: ${nodeList(through)} ${report} that the leader is healthy`,
        ];
      }
      if (restraint.kind !== 'noQuorum') return [];
      const only = `reaches ${restraint.reached}`;
      return [`node ${pid} cannot take over: it ${only}, itself included`];
    }),
    ...(free.length === 0 ? [] : [describeCandidates(free)]),
  ];
}

export function renderWhyStuck(why: StuckExplanation): string[] {
  switch (why.kind) {
    case 'moves':
      return [
        `not stuck: node ${why.leader} leads and reaches a quorum`,
        ...(why.disks === undefined ? [] : [`but ${describeRemark(why.disks)}`]),
        ...(why.areWritesWaiting ? [`but ${describeRemark({ kind: 'writesWait' })}`] : []),
        ...why.snapshotSteps.map(describeRemark),
        ...describeJoining(why.joining),
        ...(why.stranded.length === 0
          ? []
          : [
              `clients of ${nodeList(why.stranded)} wait: no route to the leader; see omnikv status`,
            ]),
      ];
    case 'willMove':
      return [
        `not stuck: ${describeCandidates(why.candidates)}`,
        ...why.snapshotSteps.map(describeRemark),
      ];
    case 'stuck':
      return renderStuck(why);
  }
}

function describeJoining(pids: readonly number[]): string[] {
  return pids.length === 0 ? [] : [`joining, without a vote yet: ${nodeList(pids)}`];
}

function renderStuck(why: StuckExplanation & { readonly kind: 'stuck' }): string[] {
  const { needed, nodeCount, down, withoutData, paused, unreachable, cutLinks, nodes, remedies } =
    why;
  const { stalled = [] } = why;
  const missing = [
    ...(down.length > 0 ? [`down: ${nodeList(down)}`] : []),
    ...(withoutData.length > 0 ? [`without data: ${nodeList(withoutData)}`] : []),
    ...(paused.length > 0 ? [`paused: ${nodeList(paused)}`] : []),
    ...(stalled.length > 0 ? [`stalled: ${nodeList(stalled)}`] : []),
    ...(unreachable.length > 0 ? [`unreachable from this host: ${nodeList(unreachable)}`] : []),
    ...describeJoining(why.joining),
    ...(cutLinks.length > 0 ? [`cut: ${cutLinks.join(', ')}`] : []),
  ];
  const hasKnownCause = withoutData.length + unreachable.length + stalled.length > 0;
  return [
    `stuck: no ${unreachable.length > 0 ? 'reachable ' : ''}node reaches a quorum, ${needed} of ${nodeCount}`,
    ...(missing.length > 0 ? missing.map((line) => `  ${line}`) : []),
    ...nodes.map(({ pid, reached, missing: peers }) => {
      return `  node ${pid} reaches ${reached}, itself included${becauseOf(peers)}`;
    }),
    ...(!hasKnownCause || remedies.sets.length > 0 ? renderRemedies(remedies) : []),
  ];
}

function renderRemedies({ sets, isCut }: SmallestRemedies): string[] {
  if (sets.length === 0) {
    return [
      'no command would help: the nodes have not answered one another yet; try again in a moment, then check omnikv logs',
    ];
  }
  const which =
    sets.length === 1 && !isCut ? 'the smallest remedy' : 'the smallest remedies, any one of';
  return [
    `${which}:`,
    ...sets.map((set) => {
      const then = `then node ${set.pid} reaches ${set.reached}`;
      return `  ${commandsOf(set.remedies).join(' && ')}   (${then})`;
    }),
    ...(isCut ? ['  … and more of this size'] : []),
  ];
}

/**
 * Converts remedies into commands: one for all nodes to recover, one for all to resume, and one per
 * link to heal.
 */
export function commandsOf(remedies: readonly Remedy[]): string[] {
  const nodes = (kind: 'recover' | 'resume') => {
    const pids = remedies.flatMap((remedy) => (remedy.kind === kind ? [remedy.pid] : []));
    return pids.length === 0 ? [] : [`omnikv ${kind} ${pids.sort((a, b) => a - b).join(',')}`];
  };
  const heals = remedies.flatMap((remedy) =>
    remedy.kind === 'heal' ? [`omnikv heal ${remedy.a}-${remedy.b}`] : [],
  );
  return [...nodes('recover'), ...nodes('resume'), ...heals];
}

function whyLeaderToJson(why: LeaderExplanation | NoLeaderExplanation): JsonObject {
  if (why.kind === 'noLeader') return { leader: null, needed: why.needed, nodes: why.nodes };
  const { pid, ballot, peers, followCount, needed, hasQuorum, restraints } = why;
  const rest = { peers, followCount, needed, hasQuorum, restraints };
  return { leader: pid, ballot: ballot?.text ?? null, ...rest };
}

export function whyStuckToJson(why: StuckExplanation): JsonObject {
  switch (why.kind) {
    case 'moves':
      return {
        isStuck: false,
        areWritesRefused: why.disks?.kind === 'writesRefused',
        ...(why.areWritesWaiting && { areWritesWaiting: true }),
        leader: why.leader,
        stranded: why.stranded,
      };
    case 'willMove':
      return { isStuck: false, leader: null, candidates: why.candidates };
    case 'stuck': {
      const { needed, down, withoutData, paused, unreachable, cutLinks, nodes, remedies } = why;
      const sets = remedies.sets.map(remedyToJson);
      return {
        isStuck: true,
        needed,
        down,
        withoutData,
        paused,
        unreachable,
        cutLinks,
        nodes,
        remedies: sets,
      };
    }
  }
}

function remedyToJson({ remedies, pid, reached }: RemedySet): JsonObject {
  return { commands: commandsOf(remedies), cures: remedies, node: pid, reached };
}
