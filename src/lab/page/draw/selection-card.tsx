/** The details and actions of the selected node or link. */

import type { ComponentChildren, JSX } from 'preact';

import { actionsOn } from '../state/commands.ts';
import type {
  ClusterOverview,
  LinkOverview,
  NodeOverview,
  NonMemberOverview,
} from '../state/api-types.ts';
import type { Selection } from '../state/selection.ts';
import { ActionButtons, type ActionsProps } from './buttons.tsx';
import { faultText } from './link-view.ts';
import { diskFaultText, nodeViews, symptomTexts } from './node-view.ts';
import { bytesText, countdownText, countText, entriesText } from './format.ts';

export interface SelectionCardProps extends Omit<ActionsProps, 'actions'> {
  readonly overview: ClusterOverview;
  readonly selected: Selection | undefined;
  /** Shown below the buttons if a node is selected. */
  readonly children?: ComponentChildren;
}

type Fact = readonly [name: string, value: string];

export function SelectionCard(props: SelectionCardProps): JSX.Element {
  const { overview, selected, canAct, onAct, children } = props;
  if (selected === undefined) {
    return (
      <section class="card selection" aria-labelledby="chosen">
        <h2 id="chosen">Nothing is selected</h2>
        <p class="empty">Click a node or a link to see its details and its actions.</p>
      </section>
    );
  }
  const isNode = selected.kind === 'node';
  const title = isNode ? `Node ${selected.pid}` : `Link ${selected.a}-${selected.b}`;
  return (
    <section class="card selection" aria-labelledby="chosen">
      <h2 id="chosen">{title}</h2>
      <dl>
        {factsOf(overview, selected).map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
      <div class="dock">
        <b aria-hidden="true">{title}</b>
        <ActionButtons actions={actionsOn(overview, selected)} canAct={canAct} onAct={onAct} />
      </div>
      {isNode && children}
    </section>
  );
}

function factsOf(overview: ClusterOverview, selected: Selection): readonly Fact[] {
  if (selected.kind === 'link') {
    return overview.links
      .filter(({ from, to }) => [from, to].every((pid) => pid === selected.a || pid === selected.b))
      .map((link) => [`${link.from} → ${link.to}`, linkState(link)]);
  }
  const node = overview.nodes.find(({ pid }) => pid === selected.pid);
  if (node !== undefined) return nodeFacts(overview, node);
  const nonMember = overview.outsiders.find(({ pid }) => pid === selected.pid);
  return nonMember === undefined ? [] : nonMemberFacts(nonMember);
}

function linkState({ state, fault, areEndsUp }: LinkOverview): string {
  const set = fault === undefined ? [] : allFaults(fault);
  if (set.length > 0) return set.join(', ');
  if (state === 'works') return 'works';
  return areEndsUp ? 'no messages arrive' : 'one of the nodes is not running';
}

function allFaults(fault: NonNullable<LinkOverview['fault']>): readonly string[] {
  if (fault.isCut) return ['cut'];
  const none = { ...fault, delayMs: 0, dropProbability: 0, bytesPerSecond: undefined };
  const parts = [
    fault.delayMs > 0 && `${faultText({ ...none, delayMs: fault.delayMs })} delay`,
    fault.dropProbability > 0 &&
      `drops ${faultText({ ...none, dropProbability: fault.dropProbability })}`,
    fault.bytesPerSecond !== undefined &&
      `limited to ${faultText({ ...none, bytesPerSecond: fault.bytesPerSecond })}`,
  ].filter((part) => part !== false);
  return parts.length > 0 ? parts : [faultText(fault)];
}

function nodeFacts(overview: ClusterOverview, node: NodeOverview): readonly Fact[] {
  const { pid, state, reaches, ballot, decidedIdx, lag = 0, staleForMs, disk } = node;
  const view = nodeViews(overview).find((candidate) => candidate.pid === pid);
  const reach = `reaches ${reaches.length + 1} of ${overview.nodes.length} nodes`;
  const behind = lag > 0 ? `, ${countText(lag)} behind` : '';
  const age = staleForMs === undefined ? '' : `, no quorum for ${countdownText(staleForMs)}`;
  const unknown = 'unknown';
  const symptoms = symptomTexts(node);
  const diskFault = diskFaultText(overview, pid);
  return [
    ['state', node.isAnswering ? `${state}, ${reach}` : (view?.label ?? state)],
    [
      'role',
      ballot === undefined
        ? unknown
        : `${view?.label.replace(', no quorum', '') ?? ''}, ballot ${ballot.n}`,
    ],
    [
      'log',
      decidedIdx === undefined ? unknown : `${entriesText(decidedIdx)} decided${behind}${age}`,
    ],
    ['disk', disk === undefined ? unknown : diskText(node.isDiskFull, disk.freeBytes)],
    ...(diskFault === undefined ? [] : [['fault', diskFault] as const]),
    ...(symptoms.length === 0 ? [] : [['problem', symptoms.join(', ')] as const]),
  ];
}

function diskText(isFull: boolean, freeBytes: number): string {
  return isFull ? `nearly full, ${bytesText(freeBytes)} free` : `${bytesText(freeBytes)} free`;
}

function nonMemberFacts({ state, standing, decidedIdx, lag }: NonMemberOverview): readonly Fact[] {
  return [
    ['state', state],
    ['role', standing === 'joining' ? 'joining, has no vote yet' : 'removed, has no vote'],
    ['log', decidedIdx === undefined ? 'unknown' : `${entriesText(decidedIdx)} decided`],
    ['behind', lag === undefined ? 'unknown' : entriesText(lag)],
  ];
}
