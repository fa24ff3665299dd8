/**
 * The actions on a node, a link or the whole cluster, as CLI arguments. Buttons and keyboard
 * shortcuts both use these lists.
 *
 * An action keeps its position when it changes, for example from Crash to Recover, so that buttons
 * do not move under the pointer.
 */

import type { ClusterOverview, LinkOverview, NodeOverview } from './api-types.ts';
import type { Selection } from './selection.ts';

export interface Action {
  /** The keyboard shortcut. */
  readonly key: string | undefined;
  readonly label: string;
  /** A sentence for the button's tooltip. */
  readonly description?: string;
  /** The arguments after `omnikv`, or undefined if the action is not possible now. */
  readonly words: readonly string[] | undefined;
  readonly tone: 'plain' | 'danger' | 'primary';
}

const ONE_HOST_ONLY = 'Link and disk faults need all nodes on this host.';
const OWN_HOST_ONLY = "Only a command on the node's own host can do this.";
const QUORUM_OF_TWO =
  'In this cluster, the leader and one follower are a quorum. Try the five nodes of omnikv demo.';
const NO_SOLE_CANDIDATE =
  'With three nodes, the other follower reaches a quorum too, and leads. Try the five nodes of omnikv demo.';

function spansHosts({ nodes, outsiders }: ClusterOverview): boolean {
  return [...nodes, ...outsiders].some(({ isRemote }) => isRemote === true);
}

function disabled(action: Action, reason: string): Action {
  return { ...action, words: undefined, description: reason };
}

/** Disables a link or disk fault if the nodes are on several hosts. */
function faultAction(overview: ClusterOverview, action: Action): Action {
  return spansHosts(overview) ? disabled(action, ONE_HOST_ONLY) : action;
}

/** The Heal button is always shown, and is highlighted while a link or a disk has a fault. */
export function healing(overview: ClusterOverview): Action {
  const isBroken =
    overview.diskFaults !== undefined || overview.links.some(({ fault }) => fault !== undefined);
  const tone = isBroken ? 'primary' : 'plain';
  return faultAction(overview, {
    key: 'h',
    label: 'Heal',
    description: 'Removes the faults of all links and disks.',
    words: ['heal'],
    tone,
  });
}

const SCENARIOS = [
  {
    name: 'quorum-loss',
    label: 'Leader loses quorum',
    description: 'Cuts all links except those of one follower, which must take over.',
  },
  {
    name: 'constrained',
    label: 'Lagging node must lead',
    description: 'Isolates the leader. Only a follower whose log is behind still reaches a quorum.',
  },
  {
    name: 'chained',
    label: 'Leader loses one link',
    description: 'Cuts the link between the leader and one follower. The leader should stay.',
  },
];

/** Replaces the buttons for scenarios (predefined partitions) while all nodes are down. */
const START: Action = { key: undefined, label: 'Start', words: ['start'], tone: 'primary' };

/** The scenarios cut only some of the links, so they need at least three nodes. */
export function scenarios(overview: ClusterOverview): readonly Action[] {
  if (overview.nodes.every(({ state }) => state === 'down')) return [START];
  const isPossible = overview.nodes.length >= 3;
  return SCENARIOS.map(({ name, label, description }) => {
    const words = isPossible ? ['scenario', name] : undefined;
    const action: Action = { key: undefined, label, description, words, tone: 'plain' };
    if (name === 'constrained' && overview.nodes.length === 3)
      return faultAction(overview, disabled(action, NO_SOLE_CANDIDATE));
    // The leader keeps its link to one follower, and needs only a write quorum.
    const keepsQuorum = name === 'quorum-loss' && overview.quorum.writeQuorumSize <= 2;
    return faultAction(overview, keepsQuorum ? disabled(action, QUORUM_OF_TWO) : action);
  });
}

export function actionsOn(overview: ClusterOverview, selection: Selection): readonly Action[] {
  if (selection.kind === 'link') {
    return linkActions(overview, selection).map((action) => faultAction(overview, action));
  }
  const { pid } = selection;
  const node = overview.nodes.find((candidate) => candidate.pid === pid);
  const nonMember = overview.outsiders.find((candidate) => candidate.pid === pid);
  const state = node?.state ?? nonMember?.state ?? 'down';
  const isRemote = (node ?? nonMember)?.isRemote === true;
  const onProcess = processActions(pid, state).map((action) => {
    return isRemote ? disabled(action, OWN_HOST_ONLY) : action;
  });
  const onDisk = diskActions(pid, overview).map((action) => faultAction(overview, action));
  return [...onProcess, ...memberActions(pid, node, overview), ...onDisk];
}

function diskActions(pid: number, { diskFaults }: ClusterOverview): readonly Action[] {
  const kind = diskFaults?.find((at) => at.pid === pid)?.fault.kind;
  const action = (key: string, label: string, ...flags: readonly string[]): Action => {
    return { key, label, words: ['disk', String(pid), ...flags], tone: 'plain' };
  };
  const heal = (key: string): Action => ({
    ...action(key, 'Heal disk', '--heal'),
    tone: 'primary',
  });
  return [
    kind === 'delay' ? heal('d') : action('d', 'Slow disk', '--delay', '300ms'),
    kind === 'stall' ? heal('s') : action('s', 'Stall disk', '--stall'),
  ];
}

function processActions(pid: number, state: NodeOverview['state']): readonly Action[] {
  const name = String(pid);
  const isUp = state === 'running' || state === 'starting';
  const isDown = state === 'down' || state === 'stale';
  return [
    isDown
      ? { key: 'r', label: 'Recover', words: ['recover', name], tone: 'primary' }
      : { key: 'x', label: 'Crash', words: ['crash', name], tone: 'danger' },
    state === 'paused'
      ? { key: 'r', label: 'Resume', words: ['resume', name], tone: 'primary' }
      : { key: 'p', label: 'Pause', words: isUp ? ['pause', name] : undefined, tone: 'plain' },
  ];
}

function memberActions(
  pid: number,
  node: NodeOverview | undefined,
  overview: ClusterOverview,
): readonly Action[] {
  const hasOthers = node !== undefined && overview.nodes.length > 1;
  const canLead = hasOthers && node.state === 'running' && !node.isLeader;
  return [
    faultAction(overview, {
      key: 'i',
      label: 'Isolate',
      tone: 'plain',
      words: hasOthers ? ['cut', `${pid}-others`] : undefined,
    }),
    {
      key: 'l',
      label: 'Make leader',
      tone: canLead ? 'primary' : 'plain',
      words: canLead ? ['leader', 'move', String(pid)] : undefined,
    },
  ];
}

function linkActions(
  { links }: ClusterOverview,
  { a, b }: { readonly a: number; readonly b: number },
): readonly Action[] {
  const name = `${a}-${b}`;
  const faults = links
    .filter(({ from, to }) => (from === a && to === b) || (from === b && to === a))
    .map(({ fault }) => fault);
  const plain = { key: undefined, tone: 'plain' } as const;
  return [
    { key: 'c', label: 'Cut', words: ['cut', name], tone: 'danger' },
    { ...plain, label: `Cut ${a} → ${b}`, words: ['cut', `${a}>${b}`] },
    { ...plain, label: `Cut ${b} → ${a}`, words: ['cut', `${b}>${a}`] },
    { ...plain, ...shaping(name, faults, 'Delay 50 ms', { delayMs: 50 }) },
    { ...plain, ...shaping(name, faults, 'Drop 5 %', { dropProbability: 0.05 }) },
    { ...plain, label: `Heal ${name}`, words: ['heal', name] },
  ];
}

type Shape = Partial<NonNullable<LinkOverview['fault']>>;

/**
 * `omnikv link` resets every setting that it is not given, so the command repeats the link's other
 * settings. One command cannot keep them if the two directions differ, and the label then says so.
 */
function shaping(
  name: string,
  faults: readonly LinkOverview['fault'][],
  label: string,
  change: Shape,
): Pick<Action, 'label' | 'description' | 'words'> {
  const [forth = [], back = []] = faults.map((fault) => flagsOf({ ...fault, ...change }));
  if (forth.join(' ') === back.join(' ')) return { label, words: ['link', name, ...forth] };
  return {
    label: `Only ${label.toLowerCase()}`,
    description: 'Replaces the other settings, which differ between the two directions.',
    words: ['link', name, ...flagsOf(change)],
  };
}

function flagsOf(shape: Shape): readonly string[] {
  const { delayMs = 0, jitterMs = 0, bytesPerSecond = 0 } = shape;
  const percent = (probability = 0) => Number((100 * probability).toFixed(6));
  const settings = [
    ['--delay', delayMs, 'ms'],
    // The command rejects a jitter above the delay.
    ['--jitter', Math.min(jitterMs, delayMs), 'ms'],
    ['--drop', percent(shape.dropProbability), '%'],
    ['--duplicate', percent(shape.duplicateProbability), '%'],
    ['--reorder', percent(shape.reorderProbability), '%'],
    ['--rate', bytesPerSecond, 'B'],
  ] as const;
  return settings.flatMap(([flag, amount, unit]) => (amount > 0 ? [flag, `${amount}${unit}`] : []));
}

/** Without `ttlSeconds` the key does not expire. */
export function putWords(
  pid: number,
  key: string,
  value: string,
  ttlSeconds?: number,
): readonly string[] {
  const flags = ttlSeconds === undefined ? [] : ['--ttl', `${ttlSeconds}s`];
  return keyCommand('put', [key, value], ['--only-node', String(pid), ...flags]);
}

export function getWords(pid: number, key: string): readonly string[] {
  return keyCommand('get', [key], ['--only-node', String(pid)]);
}

/** An argument that starts with a dash must follow `--`, or it would be parsed as a flag. */
function keyCommand(
  verb: string,
  words: readonly string[],
  flags: readonly string[],
): readonly string[] {
  const hasDash = words.some((word) => word.startsWith('-'));
  return hasDash ? [verb, ...flags, '--', ...words] : [verb, ...words, ...flags];
}

const REPAIRS = new Set(['start', 'recover', 'resume', 'heal']);

/** A cluster on several hosts is probably in use, so the user must confirm whatever disturbs it. */
export function questionBefore(
  { nodes }: ClusterOverview,
  words: readonly string[],
): string | undefined {
  if (REPAIRS.has(words[0]!) || nodes.every(({ isRemote }) => isRemote !== true)) return undefined;
  return `This cluster runs on several hosts, and its clients may be interrupted. Run “omnikv ${words.join(' ')}”?`;
}
