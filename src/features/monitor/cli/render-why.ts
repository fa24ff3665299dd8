/** Renders the result of `why` as text and as JSON. */

import type { ClusterExplanation } from '../why/explain-cluster.ts';
import type { Remedy, RemedySet, SmallestRemedies } from '../why/remedies.ts';
import type {
  Answer,
  LeaderExplanation,
  NoLeaderExplanation,
  PeerAnswer,
  Restraint,
} from '../why/why-leader.ts';
import type { StuckExplanation } from '../why/why-stuck.ts';
import {
  describeCandidates,
  inBallot,
  nodeList,
} from '../../../core/admin/diagnosis/describe-diagnosis.ts';
import { describeDial } from '../why/connections.ts';
import { findingToJson, type Finding } from '../findings/findings.ts';
import { failureToJson } from '../findings/status-json.ts';
import {
  omnikv,
  recoverNodes,
  renderAll,
  SHELL,
  type Action,
  type Audience,
} from '../../../core/base/advice/index.ts';
import { printable } from '../../../core/base/text.ts';
import type { JsonObject } from '../../../cli/terminal/output.ts';
import { findingLines, textOfLine, type ShownLine } from '../../../cli/views/render-findings.ts';

/** Explains why the cluster is stuck, or else why the leader leads, and then lists the findings. */
export function whyLines(why: ClusterExplanation, audience: Audience): ShownLine[] {
  const { leader, stuck, findings = [], connections } = why;
  const isStuck = stuck.kind === 'stuck';
  // The explanation of a stuck cluster names what is missing, with the smallest remedies.
  const others = findings.filter(({ impact }) => {
    return impact !== 'outage' && !(isStuck && impact === 'absence');
  });
  const stranded = strandedIn(findings);
  return [
    ...(isStuck ? renderStuck(stuck, audience) : renderWhyLeader(leader)),
    ...(stranded.length > 0
      ? [`clients of ${nodeList(stranded)} wait: no route to the leader`]
      : []),
    ...(connections?.dials ?? []).map(describeDial).map(printable),
    ...others.flatMap((finding) => findingLines(finding, audience)),
  ];
}

export function renderWhy(why: ClusterExplanation, audience: Audience = SHELL): string[] {
  return whyLines(why, audience).map(textOfLine);
}

/** The running nodes that can neither hear the leader nor relay requests to it through a peer. */
function strandedIn(findings: readonly Finding[]): readonly number[] {
  return findings.flatMap(({ id, nodes }) =>
    id === 'nodeCutOff' || id === 'leaderUnheard' ? nodes : [],
  );
}

export function whyToJson(why: ClusterExplanation, audience: Audience = SHELL): JsonObject {
  const { leader, deadNodes, findings = [] } = why;
  return {
    ...whyLeaderToJson(leader),
    ...whyStuckToJson(why, audience),
    deadNodes: deadNodes?.map(({ pid, failure }) => ({
      pid,
      failure: failure && failureToJson(failure, audience),
    })),
    sickNodes: why.sickNodes ?? [],
    failedDials: why.connections?.dials,
    findings: findings.map((finding) => findingToJson(finding, audience)),
    because: renderWhy(why, audience),
  };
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

function renderStuck(
  why: StuckExplanation & { readonly kind: 'stuck' },
  audience: Audience,
): ShownLine[] {
  const { needed, nodeCount, down, withoutData, paused, unreachable, cutLinks, nodes, remedies } =
    why;
  const { stalled = [] } = why;
  const missing = [
    ...(down.length > 0 ? [`down: ${nodeList(down)}`] : []),
    ...(withoutData.length > 0 ? [`without data: ${nodeList(withoutData)}`] : []),
    ...(paused.length > 0 ? [`paused: ${nodeList(paused)}`] : []),
    ...(stalled.length > 0 ? [`stalled: ${nodeList(stalled)}`] : []),
    ...(unreachable.length > 0 ? [`unreachable from this host: ${nodeList(unreachable)}`] : []),
    ...(cutLinks.length > 0 ? [`cut: ${cutLinks.join(', ')}`] : []),
  ];
  const hasKnownCause = withoutData.length + unreachable.length + stalled.length > 0;
  return [
    `stuck: no ${unreachable.length > 0 ? 'reachable ' : ''}node reaches a quorum, ${needed} of ${nodeCount}`,
    ...(missing.length > 0 ? missing.map((line) => `  ${line}`) : []),
    ...nodes.map(({ pid, reached, missing: peers }) => {
      return `  node ${pid} reaches ${reached}, itself included${becauseOf(peers)}`;
    }),
    ...(!hasKnownCause || remedies.sets.length > 0 ? renderRemedies(remedies, audience) : []),
  ];
}

function renderRemedies({ sets, isCut }: SmallestRemedies, audience: Audience): ShownLine[] {
  if (sets.length === 0) {
    return [
      "no command would help: the nodes have not answered one another yet; try again in a moment, then check the nodes' logs",
    ];
  }
  const which =
    sets.length === 1 && !isCut ? 'the smallest remedy' : 'the smallest remedies, any one of';
  return [
    `${which}:`,
    ...sets.map((set) => {
      const effect = `so that node ${set.pid} reaches ${set.reached}`;
      return {
        command: `  ${effect}: ${renderAll(commandsOf(set.remedies), audience).join(' && ')}`,
      };
    }),
    ...(isCut ? ['  … and more of this size'] : []),
  ];
}

/**
 * Converts remedies into commands: one for all nodes to recover, one for all to resume, and one per
 * link to heal.
 */
export function commandsOf(remedies: readonly Remedy[]): Action[] {
  const pidsTo = (kind: 'recover' | 'resume') =>
    remedies.flatMap((remedy) => (remedy.kind === kind ? [remedy.pid] : [])).sort((a, b) => a - b);
  const [down, paused] = [pidsTo('recover'), pidsTo('resume')];
  return [
    ...(down.length > 0 ? [recoverNodes(...down)] : []),
    ...(paused.length > 0 ? [omnikv`resume ${paused.join(',')}`] : []),
    ...remedies.flatMap((remedy) =>
      remedy.kind === 'heal' ? [omnikv`heal ${remedy.a}-${remedy.b}`] : [],
    ),
  ];
}

function whyLeaderToJson(why: LeaderExplanation | NoLeaderExplanation): JsonObject {
  if (why.kind === 'noLeader') return { leader: null, needed: why.needed, nodes: why.nodes };
  const { pid, ballot, peers, followCount, needed, hasQuorum, restraints } = why;
  const rest = { peers, followCount, needed, hasQuorum, restraints };
  return { leader: pid, ballot: ballot?.text ?? null, ...rest };
}

function whyStuckToJson(
  { stuck: why, findings = [] }: ClusterExplanation,
  audience: Audience,
): JsonObject {
  const has = (wanted: Finding['id']) => findings.some(({ id }) => id === wanted);
  switch (why.kind) {
    case 'moves':
      return {
        isStuck: false,
        areWritesRefused: has('writesRefused'),
        ...(has('writesWait') && { areWritesWaiting: true }),
        leader: why.leader,
        stranded: strandedIn(findings),
      };
    case 'willMove':
      return { isStuck: false, leader: null, candidates: why.candidates };
    case 'stuck': {
      const { needed, down, withoutData, paused, unreachable, cutLinks, nodes, remedies } = why;
      const sets = remedies.sets.map((set) => remedyToJson(set, audience));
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

function remedyToJson({ remedies, pid, reached }: RemedySet, audience: Audience): JsonObject {
  return {
    commands: renderAll(commandsOf(remedies), audience),
    cures: remedies,
    node: pid,
    reached,
  };
}
