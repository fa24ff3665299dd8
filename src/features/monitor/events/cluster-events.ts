/**
 * Derives events (leaders, nodes, links, relays) by comparing two overviews of a cluster, each the
 * combined status of all nodes at one poll. A node relays when it cannot reach the leader and sends
 * its clients' requests through another node. This module is pure.
 *
 * Ballots reveal a leader change that happened entirely between the overviews. The reason for a
 * change comes from the old leader's state in both overviews, and is never guessed.
 */

import type { Ballot } from '../../../core/log/omnipaxos/model/ballot.ts';
import type { LinkFault } from '../../../core/store/wire/link-fault.ts';
import {
  compareShown,
  nodeIn,
  quorumSize,
  type ClusterOverview,
} from '../../../core/admin/status/cluster-overview.ts';
import type { NodeState } from '../../../core/admin/nodes/managed-cluster.ts';
import type { LinkOverview } from '../../../core/admin/status/link-overview.ts';
import type { SickNode } from '../../../core/admin/status/symptoms.ts';
import { linkNames } from '../../../core/admin/diagnosis/diagnosis.ts';
import { faultWords } from './describe-fault.ts';

export type LeaderChangeReason =
  /** No leader was known before, or the same node serves again in the same ballot. */
  | { readonly kind: 'first' }
  | { readonly kind: 'notRunning'; readonly pid: number; readonly state: NodeState }
  | { readonly kind: 'silent' | 'restarted'; readonly pid: number }
  | {
      readonly kind: 'noQuorum';
      readonly pid: number;
      readonly reached: number;
      readonly of: number;
      readonly needed: number;
    }
  /** The old leader still reaches a quorum: it handed over, restarted, or had a slow disk (E11). */
  | { readonly kind: 'gaveWay'; readonly pid: number }
  /** The same node leads in a higher ballot. */
  | { readonly kind: 'anew' };

export type ClusterEvent =
  | {
      readonly kind: 'leaderCame';
      readonly pid: number;
      readonly n: number | undefined;
      readonly before: number | undefined;
      readonly reason: LeaderChangeReason;
    }
  | { readonly kind: 'leaderLost'; readonly pid: number; readonly reason: LeaderChangeReason }
  | {
      readonly kind: 'nodeState';
      readonly pid: number;
      readonly from: NodeState;
      readonly to: NodeState;
    }
  | { readonly kind: 'diskFull' | 'diskRoom'; readonly pid: number }
  | { readonly kind: 'symptomBegan' | 'symptomEnded'; readonly symptom: SickNode }
  | { readonly kind: 'membersChanged'; readonly members: readonly number[] }
  | { readonly kind: 'linksCut' | 'linksHealed'; readonly links: readonly string[] }
  /** `fault` is undefined if the links work normally again. */
  | {
      readonly kind: 'linkFault';
      readonly links: readonly string[];
      readonly fault: LinkFault | undefined;
    }
  | { readonly kind: 'linksLost' | 'linksBack'; readonly links: readonly string[] }
  | { readonly kind: 'relay'; readonly pid: number; readonly through: number | undefined }
  /**
   * Writes were unavailable for `gapMs`. With `isAtMost`, this is an upper bound derived from polls
   * rather than a time taken from the logs.
   */
  | { readonly kind: 'writesBack'; readonly gapMs: number; readonly isAtMost: boolean };

/**
 * What two overviews alone cannot tell. A node that has started runs for a moment before it has
 * connections, which looks like a failure of its links.
 */
export interface History {
  /** The directions, such as `1>2`, that have not worked since one of their ends was down. */
  readonly links: ReadonlySet<string>;
  /** The nodes that were down since the cluster last had a leader. */
  readonly pids: ReadonlySet<number>;
  /** The last known fault of each direction. */
  readonly faults: ReadonlyMap<string, LinkFault | undefined>;
}

export const NO_HISTORY: History = { links: new Set(), pids: new Set(), faults: new Map() };

export function historyAfter({ links, pids, faults }: History, overview: ClusterOverview): History {
  const isDown = (pid: number) =>
    !['running', 'paused'].includes(nodeIn(overview, pid)?.state ?? 'down');
  const unconnected = overview.links.filter((link) => {
    const isStillDown = link.state !== 'works' && links.has(directionOf(link));
    return isStillDown || isDown(link.from) || isDown(link.to);
  });
  const earlier = overview.leader === undefined ? pids : [];
  return {
    links: new Set(unconnected.map(directionOf)),
    pids: new Set([...earlier, ...overview.nodes.map(({ pid }) => pid).filter(isDown)]),
    faults: new Map([...faults, ...knownFaults(overview)]),
  };
}

/** The faults of a node that does not respond are read from this host's file, unless the node is remote. */
function knownFaults(overview: ClusterOverview): Map<string, LinkFault | undefined> {
  const known = overview.links.filter(({ from }) => {
    const sender = nodeIn(overview, from);
    return sender?.isAnswering === true || sender?.isRemote !== true;
  });
  return new Map(known.map((link) => [directionOf(link), link.fault]));
}

function directionOf({ from, to }: LinkOverview): string {
  return `${from}>${to}`;
}

/** Causes come before effects: nodes and links, then leaders, then relays. `history` includes `before`. */
export function eventsBetween(
  before: ClusterOverview,
  after: ClusterOverview,
  history = NO_HISTORY,
): ClusterEvent[] {
  return [
    ...nodeEvents(before, after),
    ...memberEvents(before, after),
    ...diskEvents(before, after),
    ...symptomEvents(before, after),
    ...faultEvents(before, after, history),
    ...connectionEvents(before, after, history),
    ...leaderEvents(before, after, history),
    ...relayEvents(before, after),
  ];
}

function nodeEvents(before: ClusterOverview, after: ClusterOverview): ClusterEvent[] {
  return after.nodes.flatMap(({ pid, state }) => {
    const from = nodeIn(before, pid)?.state ?? state;
    return from === state ? [] : [{ kind: 'nodeState', pid, from, to: state } as const];
  });
}

function memberEvents(before: ClusterOverview, after: ClusterOverview): ClusterEvent[] {
  const ids = [before, after].map(({ configurationId }) => configurationId);
  if (ids.includes(undefined) || ids[0] === ids[1]) return [];
  return [{ kind: 'membersChanged', members: after.nodes.map(({ pid }) => pid) }];
}

function diskEvents(before: ClusterOverview, after: ClusterOverview): ClusterEvent[] {
  return after.nodes.flatMap(({ pid, isAnswering, isDiskFull }) => {
    const old = nodeIn(before, pid);
    const isKnown = isAnswering && old?.isAnswering === true;
    if (!isKnown || old.isDiskFull === isDiskFull) return [];
    return [{ kind: isDiskFull ? 'diskFull' : 'diskRoom', pid } as const];
  });
}

/** A node that does not respond has not recovered, and neither has a slow disk that stalls. */
function symptomEvents(before: ClusterOverview, after: ClusterOverview): ClusterEvent[] {
  return after.nodes.flatMap(({ pid, isAnswering, symptoms: now = [] }) => {
    const was = nodeIn(before, pid)?.symptoms ?? [];
    const has = (symptoms: typeof now, kind: SickNode['kind']) =>
      symptoms.some((symptom) => symptom.kind === kind);
    const began = now.filter(({ kind }) => !has(was, kind));
    const ended = was.filter(({ kind }) => {
      return isAnswering && !has(now, kind) && !(kind === 'slowDisk' && has(now, 'stalledDisk'));
    });
    return [
      ...ended.map((at) => ({ kind: 'symptomEnded', symptom: { pid, ...at } }) as const),
      ...began.map((at) => ({ kind: 'symptomBegan', symptom: { pid, ...at } }) as const),
    ];
  });
}

/** An injected fault is reported as soon as it is known, even if a node of the link is down. */
function faultEvents(
  before: ClusterOverview,
  after: ClusterOverview,
  history: History,
): ClusterEvent[] {
  const earlier = new Map([...history.faults, ...knownFaults(before)]);
  const now = knownFaults(after);
  const changes = after.links
    .filter((link) => earlier.has(directionOf(link)) && now.has(directionOf(link)))
    .map((link) => ({ link, was: earlier.get(directionOf(link)) }));
  const isCut = (fault: LinkFault | undefined) => fault?.isCut === true;
  const newCuts = changes.filter(({ link, was }) => !isCut(was) && isCut(link.fault));
  // A poll can fall between the two ends' reports of one cut. The second event then names the whole link.
  const cuts = changes.filter(({ link: { from, to, fault } }) => {
    return (
      isCut(fault) &&
      newCuts.some(({ link }) => [from, to].includes(link.from) && [from, to].includes(link.to))
    );
  });
  return [
    ...eventOn('linksCut', cuts),
    ...eventOn(
      'linksHealed',
      changes.filter(({ link, was }) => isCut(was) && !isCut(link.fault)),
    ),
    ...shapeEvents(changes.filter(({ link }) => !isCut(link.fault))),
  ];
}

/** The connections of a node that did not respond are unknown, so they produce no events. */
function connectionEvents(
  before: ClusterOverview,
  after: ClusterOverview,
  history: History,
): ClusterEvent[] {
  const pairs = after.links.flatMap((link) => {
    const old = before.links.find(({ from, to }) => from === link.from && to === link.to);
    const isKnown = [before, after].every((at) => nodeIn(at, link.from)?.isAnswering === true);
    const stayedUp = old?.areEndsUp && link.areEndsUp && !history.links.has(directionOf(link));
    return isKnown && stayedUp === true ? [{ old, link }] : [];
  });
  const isLost = ({ state, fault }: LinkOverview) => state === 'down' && fault?.isCut !== true;
  // A node that stops closes its connections before its process exits, and no longer answers then.
  const hasFarEnd = ({ to }: LinkOverview) => nodeIn(after, to)?.isAnswering === true;
  return [
    ...eventOn(
      'linksLost',
      pairs.filter(({ old, link }) => hasFarEnd(link) && !isLost(old) && isLost(link)),
    ),
    ...eventOn(
      'linksBack',
      pairs.filter(({ old, link }) => isLost(old) && link.state === 'works'),
    ),
  ];
}

function eventOn(
  kind: 'linksCut' | 'linksHealed' | 'linksLost' | 'linksBack',
  changes: readonly { readonly link: LinkOverview }[],
): ClusterEvent[] {
  return changes.length === 0 ? [] : [{ kind, links: linkNames(changes.map(({ link }) => link)) }];
}

/** Groups the links that received the same fault into one event. */
function shapeEvents(
  changes: readonly { readonly link: LinkOverview; readonly was: LinkFault | undefined }[],
): ClusterEvent[] {
  // A node's report and the file may list the fields of a fault in different orders.
  const keyOf = (fault: LinkFault | undefined) =>
    fault === undefined || fault.isCut ? '' : faultWords(fault);
  const changed = changes.filter(({ link, was }) => keyOf(was) !== keyOf(link.fault));
  const changedLinks = changed.map(({ link }) => link);
  const groups = Map.groupBy(changedLinks, ({ fault }) => keyOf(fault));
  return [...groups.values()].map((links) => {
    return { kind: 'linkFault', links: linkNames(links), fault: links[0]?.fault };
  });
}

function leaderEvents(
  before: ClusterOverview,
  after: ClusterOverview,
  history: History,
): ClusterEvent[] {
  const was = nodeIn(before, before.leader);
  const is = nodeIn(after, after.leader);
  if (is === undefined) {
    if (was === undefined) return [];
    return [{ kind: 'leaderLost', pid: was.pid, reason: reasonOf(before, after, was.pid) }];
  }
  const { pid, ballot } = is;
  const isSame = was?.pid === pid && compareShown(was.ballot, ballot) === 0;
  if (isSame) return [];
  const old = was?.pid ?? lastBallot(before)?.pid;
  const event = { kind: 'leaderCame', pid, n: ballot?.n, before: old } as const;
  if (old === undefined) return [{ ...event, reason: { kind: 'first' } }];
  if (old !== pid && history.pids.has(old) && nodeIn(after, old)?.state === 'running')
    return [{ ...event, reason: { kind: 'restarted', pid: old } }];
  if (old !== pid) return [{ ...event, reason: reasonOf(before, after, old) }];
  const isAnew = compareShown(lastBallot(before), ballot) !== 0;
  return [{ ...event, reason: isAnew ? { kind: 'anew' } : { kind: 'first' } }];
}

function lastBallot(overview: ClusterOverview): Ballot | undefined {
  return overview.nodes.map((node) => node.ballot).sort((a, b) => compareShown(b, a))[0];
}

function reasonOf(
  before: ClusterOverview,
  after: ClusterOverview,
  pid: number,
): LeaderChangeReason {
  const states = [nodeIn(after, pid), nodeIn(before, pid)].flatMap((node) => node ?? []);
  const stopped = states.find(({ state }) => state !== 'running');
  if (stopped !== undefined) return { kind: 'notRunning', pid, state: stopped.state };
  if (states.some(({ isAnswering }) => !isAnswering)) return { kind: 'silent', pid };
  if (states.every(({ isQuorumConnected }) => isQuorumConnected)) return { kind: 'gaveWay', pid };
  const reached = Math.min(...states.map(({ reaches }) => reaches.length + 1));
  const of = after.nodes.length;
  return { kind: 'noQuorum', pid, reached, of, needed: quorumSize(after) };
}

function relayEvents(before: ClusterOverview, after: ClusterOverview): ClusterEvent[] {
  return after.nodes.flatMap(({ pid, isAnswering, relaysThrough: through }) => {
    const old = nodeIn(before, pid);
    if (!isAnswering || old?.relaysThrough === through || old?.isAnswering !== true) return [];
    return [{ kind: 'relay', pid, through } as const];
  });
}

/** Decided entries per second over the samples (oldest first); undefined if they span no time. */
export function decidedPerSecond(
  samples: readonly { readonly atMs: number; readonly decidedIdx: number }[],
): number | undefined {
  const first = samples[0];
  const last = samples.at(-1);
  if (first === undefined || last === undefined || last.atMs <= first.atMs) return undefined;
  // The index can appear to drop if the most advanced node stops responding.
  const entries = Math.max(last.decidedIdx - first.decidedIdx, 0);
  return (entries * 1_000) / (last.atMs - first.atMs);
}
