/**
 * What can be done to a node, to a link and to the whole, each as the words that one types after
 * `omnikv`. Buttons and keys take it from here. Pure.
 *
 * A button stays in its place when it changes its meaning, so that nothing moves under a finger.
 */

import type { ClusterOverview, NodeOverview } from './scene.js';
import type { Selection } from './selection.js';

export interface Action {
  /** One letter does the same for what is chosen. */
  readonly key: string | undefined;
  readonly label: string;
  /** Undefined: not as the node is now. */
  readonly words: readonly string[] | undefined;
  readonly tone: 'plain' | 'danger' | 'primary';
}

/** Always in sight; it stands out if there is something to heal. */
export function healing(picture: ClusterOverview): Action {
  const isBroken = picture.links.some(({ fault }) => fault !== undefined);
  const tone = isBroken ? 'primary' : 'plain';
  return { key: 'h', label: 'Heal', words: ['heal'], tone };
}

const SCENARIOS = [
  { label: 'Quorum loss', name: 'quorum-loss' },
  { label: 'Constrained', name: 'constrained' },
  { label: 'Chained', name: 'chained' },
];

/** Of a cluster that stands still: first of all it runs. */
const START: Action = { key: undefined, label: 'Start', words: ['start'], tone: 'primary' };

/** Fewer than three nodes have no partial partition. */
export function scenarios(picture: ClusterOverview): readonly Action[] {
  if (picture.nodes.every(({ state }) => state === 'down')) return [START];
  const isPossible = picture.nodes.length >= 3;
  return SCENARIOS.map(({ label, name }) => {
    const words = isPossible ? ['scenario', name] : undefined;
    return { key: undefined, label, words, tone: 'plain' };
  });
}

export function actionsOn(picture: ClusterOverview, selection: Selection): readonly Action[] {
  if (selection.kind === 'link') return linkActions(selection);
  const { pid } = selection;
  const node = picture.nodes.find((candidate) => candidate.pid === pid);
  const outsider = picture.outsiders.find((candidate) => candidate.pid === pid);
  const state = node?.state ?? outsider?.state ?? 'down';
  return [...processActions(pid, state), ...memberActions(pid, node, picture.nodes.length)];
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
  nodeCount: number,
): readonly Action[] {
  const hasOthers = node !== undefined && nodeCount > 1;
  const canLead = hasOthers && node.state === 'running' && !node.isLeader;
  return [
    {
      key: 'i',
      label: 'Isolate',
      tone: 'plain',
      words: hasOthers ? ['cut', `${pid}-others`] : undefined,
    },
    {
      key: 'l',
      label: 'Lead',
      tone: canLead ? 'primary' : 'plain',
      words: canLead ? ['leader', 'move', String(pid)] : undefined,
    },
  ];
}

function linkActions({ a, b }: { readonly a: number; readonly b: number }): readonly Action[] {
  const name = `${a}-${b}`;
  const plain = { key: undefined, tone: 'plain' } as const;
  return [
    { key: 'c', label: 'Cut', words: ['cut', name], tone: 'danger' },
    { ...plain, label: `Cut ${a} → ${b}`, words: ['cut', `${a}>${b}`] },
    { ...plain, label: `Cut ${b} → ${a}`, words: ['cut', `${b}>${a}`] },
    { ...plain, label: '50 ms late', words: ['link', name, '--delay', '50ms'] },
    { ...plain, label: 'Lose 5 %', words: ['link', name, '--drop', '5%'] },
    { ...plain, label: `Heal ${name}`, words: ['heal', name] },
  ];
}

export function putWords(pid: number, key: string, value: string): readonly string[] {
  return atNode(pid, 'put', [key, value]);
}

export function getWords(pid: number, key: string): readonly string[] {
  return atNode(pid, 'get', [key]);
}

/** A word that begins with a dash must follow `--`. */
function atNode(pid: number, verb: string, words: readonly string[]): readonly string[] {
  const flags = ['--node', String(pid)];
  const hasDash = words.some((word) => word.startsWith('-'));
  return hasDash ? [verb, ...flags, '--', ...words] : [verb, ...words, ...flags];
}
