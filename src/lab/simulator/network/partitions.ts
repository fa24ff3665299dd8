/**
 * Patterns of partial connectivity, each given as a list of cut directions.
 *
 * The functions are pure: a pattern depends only on the pids and the random stream. A link that is
 * cut both ways appears twice. Two nodes are connected only if neither direction is cut.
 */

import type { Prng } from '../base/prng.ts';

/** One direction of a link. */
export type CutLink = readonly [from: number, to: number];

/**
 * The nodes with special roles in a pattern. The hub is the node that keeps its links while others
 * lose theirs. Omitted roles are assigned at random.
 */
export interface Roles {
  readonly leader?: number | undefined;
  readonly hub?: number | undefined;
}

export type PartitionKind = keyof typeof PARTITIONS;

/** All patterns by name, so that the fault injector (nemesis.ts) can pick one. */
export const PARTITIONS = {
  none,
  uniform,
  isolateOne,
  hub,
  chain,
  constrained,
  quorumLoss,
  asymmetric,
  halves,
} as const satisfies Record<
  string,
  (pids: readonly number[], prng: Prng, roles: Roles) => readonly CutLink[]
>;

export function none(): readonly CutLink[] {
  return [];
}

/** Assigns each node to one of two sides by a coin toss. */
export function uniform(pids: readonly number[], prng: Prng): readonly CutLink[] {
  const isLeft = new Map(pids.map((pid) => [pid, prng.chance(0.5)]));
  return cutUnless(pids, (a, b) => isLeft.get(a) === isLeft.get(b));
}

/** Isolates the leader if one is given, and otherwise a random node. */
export function isolateOne(
  pids: readonly number[],
  prng: Prng,
  { leader }: Roles = {},
): readonly CutLink[] {
  const isolated = leader ?? prng.pick(pids);
  return cutUnless(pids, (a, b) => a !== isolated && b !== isolated);
}

/** A star: every node reaches only the hub. */
export function hub(pids: readonly number[], prng: Prng, roles: Roles = {}): readonly CutLink[] {
  const center = roles.hub ?? prng.pick(pids);
  return cutUnless(pids, (a, b) => a === center || b === center);
}

/**
 * A chain in random order, in which each node reaches only its neighbours. A given leader is at one
 * end.
 */
export function chain(
  pids: readonly number[],
  prng: Prng,
  { leader }: Roles = {},
): readonly CutLink[] {
  const rest = prng.shuffle(pids.filter((pid) => pid !== leader));
  const order = leader === undefined ? rest : [leader, ...rest];
  const place = new Map(order.map((pid, i) => [pid, i]));
  return cutUnless(pids, (a, b) => Math.abs(place.get(a)! - place.get(b)!) === 1);
}

/**
 * The OmniPaxos paper's constrained election: the leader is isolated, and only the hub still
 * reaches a quorum. For the full scenario the hub must also have an outdated log, so isolate it
 * first with `isolateOne`.
 */
export function constrained(
  pids: readonly number[],
  prng: Prng,
  roles: Roles = {},
): readonly CutLink[] {
  const [isolated, center] = leaderAndHub(pids, prng, roles);
  return cutUnless(
    pids,
    (a, b) => (a === center || b === center) && a !== isolated && b !== isolated,
  );
}

/** Like `hub`, but the hub is not the leader, so the leader is alive without a quorum. */
export function quorumLoss(
  pids: readonly number[],
  prng: Prng,
  roles: Roles = {},
): readonly CutLink[] {
  const [, center] = leaderAndHub(pids, prng, roles);
  return hub(pids, prng, { hub: center });
}

/** Cuts each direction independently, with a probability that is drawn once. */
export function asymmetric(pids: readonly number[], prng: Prng): readonly CutLink[] {
  const probability = 0.1 + 0.4 * prng.fraction();
  return directions(pids).filter(() => prng.chance(probability));
}

/** Splits the nodes into two sides whose sizes differ by at most one. */
export function halves(pids: readonly number[], prng: Prng): readonly CutLink[] {
  const order = prng.shuffle(pids);
  const left = new Set(order.slice(0, order.length >> 1));
  return cutUnless(pids, (a, b) => left.has(a) === left.has(b));
}

function leaderAndHub(
  pids: readonly number[],
  prng: Prng,
  roles: Roles,
): readonly [number, number] {
  const leader = roles.leader ?? prng.pick(pids.filter((pid) => pid !== roles.hub));
  const center = roles.hub ?? prng.pick(pids.filter((pid) => pid !== leader));
  return [leader, center];
}

/** Cuts every direction for which `isKept` is false. */
export function cutUnless(
  pids: readonly number[],
  isKept: (a: number, b: number) => boolean,
): readonly CutLink[] {
  return directions(pids).filter(([from, to]) => !isKept(from, to));
}

function directions(pids: readonly number[]): readonly CutLink[] {
  return pids.flatMap((from) => pids.filter((to) => to !== from).map((to): CutLink => [from, to]));
}
