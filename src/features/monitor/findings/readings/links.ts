/** Readings of who hears whom. */

import { advice, omnikv, showLogs } from '../../../../core/base/advice/index.ts';
import { inBallot } from '../../../../core/admin/diagnosis/describe-diagnosis.ts';
import { cutLinks, linkNames } from '../../../../core/admin/diagnosis/diagnosis.ts';
import type { NodeOverview } from '../../../../core/admin/status/cluster-overview.ts';
import {
  hasDamagedLog,
  isConnected,
  isSilent,
} from '../../../../core/admin/status/cluster-status.ts';
import { isFault } from '../../../../core/admin/status/link-overview.ts';
import { checkHosts } from './members.ts';
import { together, withVerb, type Facts, type Reading } from './reading.ts';

/** The matrix of links shows a longer list better. */
const MAX_NAMED_LINKS = 6;

interface Ends {
  readonly from: number;
  readonly to: number;
}

function endsOf(links: readonly Ends[]): readonly number[] {
  return [...new Set(links.flatMap(({ from, to }) => [from, to]))].sort((a, b) => a - b);
}

function linksAre(names: readonly string[]): string {
  if (names.length > MAX_NAMED_LINKS) return `${names.length} links are`;
  return names.length === 1 ? `link ${names[0]} is` : `links ${names.join(', ')} are`;
}

/** The members beside the leader that answer. Empty without a leader. */
function othersIn({ overview, leader }: Facts): readonly NodeOverview[] {
  return overview.nodes.filter((node) => {
    return leader && node !== leader && node.isAnswering && node.hasDamagedLog !== true;
  });
}

/**
 * The followers that reach some peer, but have no direct contact with the leader. A node that
 * follows a different leader does not count as hearing this one.
 */
function outOfContact(facts: Facts): readonly NodeOverview[] {
  return othersIn(facts).filter((node) => {
    const { pid, reaches } = facts.leader!;
    if (node.isLeader || node.isCutOff) return false;
    if (node.relaysThrough !== undefined) return true;
    if (reaches.includes(node.pid) || node.reaches.includes(pid)) return false;
    return !(node.follows === pid && node.hearsLeader);
  });
}

export const oldLeader: Reading = (facts) =>
  othersIn(facts)
    .filter(({ isLeader }) => isLeader)
    .map(({ pid, ballot }) => ({
      nodes: [pid],
      sentence: `node ${pid} still believes that it leads${inBallot(ballot?.n)} and can decide nothing`,
    }));

export const cutOff: Reading = (facts) =>
  together(
    othersIn(facts).filter((node) => node.isCutOff && !node.isLeader),
    (pids) => ({ sentence: `${withVerb(pids)} cut off from all others` }),
  );

export const relayed: Reading = (facts) =>
  outOfContact(facts).flatMap(({ pid, relaysThrough }) => {
    if (relaysThrough === undefined) return [];
    const sentence = `node ${pid} does not hear the leader and serves its clients through node ${relaysThrough}`;
    return { nodes: [pid], sentence };
  });

export const unheard: Reading = (facts) =>
  together(
    outOfContact(facts).filter(({ relaysThrough }) => relaysThrough === undefined),
    (pids) => ({ sentence: `${withVerb(pids, 'does', 'do')} not hear the leader` }),
  );

export const cut: Reading = (facts) => {
  const { overview, leader } = facts;
  const links = overview.links.filter(({ fault }) => fault?.isCut === true);
  if (links.length === 0) return [];
  const isHarmless =
    leader !== undefined &&
    outOfContact(facts).length === 0 &&
    othersIn(facts).every((node) => !node.isLeader && !node.isCutOff);
  const effect = isHarmless ? ', and every running node hears the leader' : '';
  const sentence = `${linksAre(cutLinks(overview))} cut${effect}`;
  return [{ nodes: endsOf(links), sentence, actions: [omnikv`heal`] }];
};

/** The links that make the cluster degraded although both ends answer and no cut is injected. */
export const down: Reading = ({ status, overview }) => {
  if (status.health === 'healthy') return [];
  const members = status.nodes.filter((node) => {
    return node.standing === 'member' && node.status && !hasDamagedLog(node.status);
  });
  const isCut = (from: number, to: number): boolean =>
    overview.links.some((link) => link.from === from && link.to === to && link.fault?.isCut);
  const links = members.flatMap((a) =>
    members
      .filter((b) => b !== a && !isCut(a.pid, b.pid) && !isCut(b.pid, a.pid))
      .filter((b) => !isConnected(a, b) || isSilent(a, b))
      .map((b) => ({ from: a.pid, to: b.pid })),
  );
  if (links.length === 0) return [];
  const nodes = endsOf(links);
  const action = members.some(({ isRemote }) => isRemote) ? checkHosts(nodes) : showLogs(...nodes);
  return [{ nodes, sentence: `${linksAre(linkNames(links))} down`, actions: [action] }];
};

export const faulty: Reading = ({ overview }) => {
  const links = overview.links.filter(({ state }) => state === 'faulty');
  if (links.length === 0) return [];
  const sentence = `${linksAre(linkNames(links))} slow or lossy`;
  return [{ nodes: endsOf(links), sentence, actions: [omnikv`heal`] }];
};

/**
 * An interrupted `cut`, `link` or `disk` has stored its fault without telling the node, or the
 * node's version knows no disk faults.
 */
export const faultNotApplied: Reading = ({ status: { faults, diskFaults = [], nodes } }) => {
  const statusOf = (wanted: number) => nodes.find(({ pid }) => pid === wanted)?.status;
  const links = faults.filter(({ from, to, fault }) => {
    const link = statusOf(from)?.links[String(to)];
    return isFault(fault) && link !== undefined && !isFault(link.fault);
  });
  const disks = diskFaults.filter(({ pid }) => statusOf(pid) && !statusOf(pid)?.diskFault);
  const stored = (subject: string, pids: readonly number[]) => ({
    nodes: pids,
    sentence: `${subject}: a stored fault takes effect at the next restart`,
    actions: [advice`to remove it: ${omnikv`heal`}`],
  });
  return [
    ...(links.length === 0 ? [] : [stored(`link ${linkNames(links).join(', ')}`, endsOf(links))]),
    ...disks.map(({ pid }) => stored(`disk of node ${pid}`, [pid])),
  ];
};
