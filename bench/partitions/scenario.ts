/**
 * The scenarios of partial connectivity. Each chooses the failing links by the nodes' current
 * roles, and all other links work.
 */

export type Trouble =
  | { readonly kind: 'cut' }
  | { readonly kind: 'drop'; readonly probability: number }
  | { readonly kind: 'delay'; readonly delayMs: number };

/** The fault applies to the traffic from `from` to `to`. */
export interface LinkTrouble {
  readonly from: number;
  readonly to: number;
  readonly trouble: Trouble;
}

export interface Roles {
  readonly leader: number;
  /** The follower that keeps its links when all other links fail. */
  readonly hub: number;
  /** A follower other than the hub, unless the cluster has only two nodes. */
  readonly far: number;
  readonly nodes: readonly number[];
}

export type ScenarioName =
  | 'quorum-loss'
  | 'constrained'
  | 'chained'
  | 'one-way'
  | 'flapping'
  | 'lossy'
  | 'slow'
  | 'minorities';

export interface Scenario {
  readonly name: ScenarioName;
  readonly nodeCount: number;
  /** The links that fail for a while, under load, before the main cut. */
  readonly prelude?: (roles: Roles) => readonly LinkTrouble[];
  readonly pattern: (roles: Roles) => readonly LinkTrouble[];
  /** Whether the cut is applied and healed repeatedly. */
  readonly isFlapping: boolean;
  /** Whether the scenario needs loss or delay, which etcd's proxies cannot inject. */
  readonly needsMoreThanCuts: boolean;
}

const CUT: Trouble = { kind: 'cut' };
const LOSS: Trouble = { kind: 'drop', probability: 0.3 };
const DELAY: Trouble = { kind: 'delay', delayMs: 500 };

const STEADY = { isFlapping: false, needsMoreThanCuts: false };

export const SCENARIOS: readonly Scenario[] = [
  { ...STEADY, name: 'quorum-loss', nodeCount: 5, pattern: onlyTheHub },
  {
    ...STEADY,
    name: 'constrained',
    nodeCount: 5,
    // This leaves the only node that can take over with an outdated log.
    prelude: ({ leader, hub }) => bothWays([[leader, hub]], CUT),
    pattern: (roles) => [...onlyTheHub(roles), ...bothWays([[roles.leader, roles.hub]], CUT)],
  },
  {
    ...STEADY,
    name: 'chained',
    nodeCount: 3,
    pattern: ({ leader, far }) => bothWays([[leader, far]], CUT),
  },
  {
    ...STEADY,
    name: 'one-way',
    nodeCount: 5,
    // The leader can send, but receives nothing.
    pattern: ({ leader, nodes }) =>
      others(nodes, leader).map((from) => ({ from, to: leader, trouble: CUT })),
  },
  {
    ...STEADY,
    name: 'flapping',
    nodeCount: 5,
    isFlapping: true,
    pattern: ({ leader, nodes }) => linksOf(nodes, leader, CUT),
  },
  {
    ...STEADY,
    name: 'lossy',
    nodeCount: 5,
    needsMoreThanCuts: true,
    pattern: ({ leader, nodes }) => linksOf(nodes, leader, LOSS),
  },
  {
    ...STEADY,
    name: 'slow',
    nodeCount: 5,
    needsMoreThanCuts: true,
    pattern: ({ far, nodes }) => linksOf(nodes, far, DELAY),
  },
  { ...STEADY, name: 'minorities', nodeCount: 5, pattern: minorities },
];

/** The scenarios of the published table. The others run only if `--scenario` names them. */
export const DEFAULT_SCENARIOS: readonly ScenarioName[] = ['quorum-loss', 'constrained', 'chained'];

export function scenariosNamed(names: readonly string[]): readonly Scenario[] {
  return names.map((name) => {
    const scenario = SCENARIOS.find((known) => known.name === name);
    if (scenario !== undefined) return scenario;
    const known = SCENARIOS.map((each) => each.name).join(', ');
    throw new Error(`--scenario ${name}: the scenarios are ${known}`);
  });
}

export function hasOnlyCuts(troubles: readonly LinkTrouble[]): boolean {
  return troubles.every(({ trouble }) => trouble.kind === 'cut');
}

export function rolesOf(nodes: readonly number[], leader: number): Roles {
  const followers = others(nodes, leader);
  const [hub] = followers;
  const far = followers.at(-1);
  if (hub === undefined || far === undefined || followers.length === nodes.length) {
    throw new Error(`node ${leader} leads no followers of ${nodes.join(', ')}`);
  }
  return { leader, hub, far, nodes };
}

/** Cuts every link except those of the hub. */
function onlyTheHub({ nodes, hub }: Roles): readonly LinkTrouble[] {
  return bothWays(pairsOf(others(nodes, hub)), CUT);
}

/** Splits the nodes into groups of at most two, so that no group is a majority. */
function minorities({ nodes, leader, hub }: Roles): readonly LinkTrouble[] {
  const rest = nodes.filter((node) => node !== leader && node !== hub);
  const groupOf = (node: number): number => Math.floor([leader, hub, ...rest].indexOf(node) / 2);
  return bothWays(
    pairsOf(nodes).filter(([a, b]) => groupOf(a) !== groupOf(b)),
    CUT,
  );
}

function linksOf(nodes: readonly number[], node: number, trouble: Trouble): readonly LinkTrouble[] {
  return bothWays(
    others(nodes, node).map((other) => [node, other] as const),
    trouble,
  );
}

function others(nodes: readonly number[], but: number): readonly number[] {
  return nodes.filter((node) => node !== but);
}

type Pair = readonly [number, number];

function pairsOf(nodes: readonly number[]): readonly Pair[] {
  return nodes.flatMap((a, i) => nodes.slice(i + 1).map((b): Pair => [a, b]));
}

function bothWays(pairs: readonly Pair[], trouble: Trouble): readonly LinkTrouble[] {
  return pairs.flatMap(([a, b]) => [
    { from: a, to: b, trouble },
    { from: b, to: a, trouble },
  ]);
}
