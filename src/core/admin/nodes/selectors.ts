/**
 * Resolves node selectors (`2`, `1,3`, `db2`, `all`, `leader`, `followers`, `random`, `minority`,
 * `down`, `zone:fra`) to pids. The nodes are contacted only if a selector or the `cluster` scope
 * requires it.
 */

import { nearest } from '../../base/text.ts';
import { OmnikvError } from '../../base/errors.ts';
import { askUntil, NodeContact, nodesThatAre } from './node-contact.ts';
import { findLeader } from './find-leader.ts';
import { idIn, NODE_WORDS, nodesNamed, type AddressedNode } from './host-names.ts';
import { addressedNodes, requireNode, unknownNode } from './named-nodes.ts';
import { allPids, notHere, type ManagedCluster, type OnStep } from './managed-cluster.ts';
import { zoneOf } from './node-zones.ts';
import { findMembers } from './remote-contact.ts';

type Word = (typeof NODE_WORDS)[number];

interface ZoneSelector {
  readonly zone: string;
}

export const ZONE_PREFIX = 'zone:';

const LEADER_TIMEOUT_MS = 1_000;
/** Leaves time to connect to a distant host. */
const REMOTE_LEADER_TIMEOUT_MS = 3_000;
/** On a busy machine, a cluster that can elect a leader may take this long to show one. */
const EXPECTED_LEADER_TIMEOUT_MS = 15_000;

export interface ResolveSelectorsOptions {
  /** The arguments that the user typed. Each may be a comma-separated list. */
  readonly selectors: readonly string[];
  /** The selector to use if `selectors` is empty. */
  readonly fallback: 'all' | 'down' | 'paused';
  /**
   * With `host` (the default), a word such as `all` selects among the nodes on this host, and a
   * node on another host is an error. With `cluster`, any node can be selected.
   */
  readonly scope?: 'host' | 'cluster';
  readonly onStep?: OnStep | undefined;
}

/**
 * Returns distinct pids in ascending order. Throws `OMNIKV_UNKNOWN_NODE`, `OMNIKV_NOT_HERE`, or
 * `OMNIKV_NO_QUORUM` if a selector needs a leader and there is none.
 */
export async function resolveSelectors(
  cluster: ManagedCluster,
  options: ResolveSelectorsOptions,
): Promise<readonly number[]> {
  const typed = options.selectors.flatMap((argument) => argument.split(/[\s,]+/));
  const words = typed.filter((word) => word !== '');
  if (words.length === 0 && options.selectors.length > 0) {
    const reason = `${JSON.stringify(options.selectors.join(' '))} names no node`;
    throw unknownNode(reason, await addressedNodes(cluster));
  }
  const isWide = options.scope === 'cluster';
  const stored = await addressedNodes(cluster);
  const isHere = (word: string) =>
    nodesNamed(word, stored).some((pid) => cluster.pids.includes(pid));
  if (isWide || !words.every((word) => isSelector(word) || isHere(word)))
    await findMembers(cluster);
  const nodes = await addressedNodes(cluster);
  const parsed = words.length === 0 ? [options.fallback] : words.map((word) => parse(word, nodes));
  const resolved = new Set<number>();
  for (const item of parsed) {
    const pids =
      typeof item === 'number' ? [item] : await resolveName(cluster, item, isWide, options.onStep);
    const usable = isWide ? pids : pids.filter((pid) => cluster.pids.includes(pid));
    if (usable.length === 0 && pids.length > 0) throw notHere(cluster, pids[0]!);
    for (const pid of usable) resolved.add(pid);
  }
  return [...resolved].sort((a, b) => a - b);
}

function isSelector(word: string): boolean {
  return word.startsWith(ZONE_PREFIX) || NODE_WORDS.some((known) => known === word);
}

function parse(word: string, nodes: readonly AddressedNode[]): number | Word | ZoneSelector {
  if (word.startsWith(ZONE_PREFIX)) return { zone: word.slice(ZONE_PREFIX.length) };
  const known = NODE_WORDS.find((candidate) => candidate === word);
  if (known !== undefined) return known;
  if (idIn(word) !== undefined || nodesNamed(word, nodes).length > 0)
    return requireNode(word, nodes);
  // No host is suggested, because the nearest one is usually another member.
  const meant = nearest(word, NODE_WORDS);
  const guess = meant === undefined ? '' : `; did you mean ${meant}?`;
  const what = `a node, the host of one, or one of ${NODE_WORDS.join(', ')}`;
  throw unknownNode(`${JSON.stringify(word)} is not ${what}${guess}`, nodes);
}

function resolveName(
  cluster: ManagedCluster,
  name: Word | 'paused' | ZoneSelector,
  isWide: boolean,
  onStep: OnStep | undefined,
): Promise<readonly number[]> {
  if (typeof name === 'string') return resolveWord(cluster, name, isWide, onStep);
  return resolveZone(cluster, name.zone, isWide);
}

/** A zone is selected whole or not at all, so a rehearsal cannot miss its nodes on other hosts. */
async function resolveZone(
  cluster: ManagedCluster,
  name: string,
  isWide: boolean,
): Promise<readonly number[]> {
  await findMembers(cluster);
  const contact = new NodeContact(cluster);
  const answers = await contact.ask(REMOTE_LEADER_TIMEOUT_MS).finally(() => contact.close());
  const zones = await Promise.all(answers.map((answer) => zoneOf(cluster, answer, answers)));
  const pids = answers.filter((_, at) => zones[at] === name).map(({ pid }) => pid);
  const remote = pids.find((pid) => !cluster.pids.includes(pid));
  if (remote !== undefined && !isWide) throw notHere(cluster, remote);
  if (pids.length > 0) return pids;
  const known = [...new Set(zones.filter((zone) => zone !== undefined))].sort();
  const rest = known.length === 0 ? 'no node has a zone' : `the zones are ${known.join(', ')}`;
  const reason = `there is no zone ${JSON.stringify(name)}; ${rest}`;
  throw unknownNode(reason, await addressedNodes(cluster));
}

async function resolveWord(
  cluster: ManagedCluster,
  word: Word | 'paused',
  isWide: boolean,
  onStep: OnStep | undefined,
): Promise<readonly number[]> {
  const wait = { expectedMs: EXPECTED_LEADER_TIMEOUT_MS, onStep };
  const pids = isWide ? allPids(cluster) : cluster.pids;
  const timeoutMs = cluster.network.isEnabled ? REMOTE_LEADER_TIMEOUT_MS : LEADER_TIMEOUT_MS;
  const findRunning = async () => {
    if (pids.length === cluster.pids.length) return await nodesThatAre(cluster, 'running');
    return await askUntil(cluster, timeoutMs, (answers) => {
      return answers.filter(({ process }) => process.kind === 'running').map(({ pid }) => pid);
    });
  };
  switch (word) {
    case 'all':
      return pids;
    case 'down':
      // Include nodes with a conflicting process, so that starting them reports the conflict.
      return await nodesThatAre(cluster, 'down', 'stale');
    case 'paused':
      return await nodesThatAre(cluster, 'paused');
    case 'leader':
      return [(await findLeader(cluster, timeoutMs, wait)).leader.pid];
    case 'followers': {
      const { leader, answers } = await findLeader(cluster, timeoutMs, wait);
      const running = answers.filter(({ process }) => process.kind === 'running');
      return running.map(({ pid }) => pid).filter((pid) => pid !== leader.pid);
    }
    case 'random':
      return pick(await findRunning(), 1, word);
    case 'minority': {
      const count = Math.floor((allPids(cluster).length - 1) / 2);
      return pick(await findRunning(), count, word);
    }
  }
}

function pick(pids: readonly number[], count: number, word: Word): readonly number[] {
  if (count === 0 || pids.length === 0) {
    const why = count === 0 ? 'the cluster is too small to have one' : 'no node is running';
    throw new OmnikvError('OMNIKV_UNKNOWN_NODE', `${word} names no node: ${why}`);
  }
  const rest = [...pids];
  const picked: number[] = [];
  while (picked.length < count && rest.length > 0) {
    picked.push(...rest.splice(Math.floor(Math.random() * rest.length), 1));
  }
  return picked;
}
