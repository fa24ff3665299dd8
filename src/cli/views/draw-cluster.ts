/**
 * Draws a cluster for a terminal: the table of nodes, the matrix of links, and a summary sentence.
 *
 * The drawing is a pure function of the overview (the polled state of all nodes and links), and
 * `status` and `top` share it. Every symbol and cell has a text label, so no information depends on
 * colour. Seven nodes fit in 80 columns.
 */

import type {
  ClusterOverview,
  NodeOverview,
  NonMemberOverview,
} from '../../core/admin/status/cluster-overview.ts';
import type { LinkOverview } from '../../core/admin/status/link-overview.ts';
import { isStalled } from '../../core/admin/status/symptoms.ts';
import type { LinkFault } from '../../core/store/wire/link-fault.ts';
import { renderTable, type Colour, type Drawing, type Paint } from '../terminal/output.ts';
import { wrapText } from '../terminal/wrap-text.ts';

const CELL_WIDTH = 8;
/** Longer lines of text are hard to read. */
const MAX_TEXT_WIDTH = 100;
const plain: Paint = (text) => text;

export interface DrawOptions extends Partial<Drawing> {
  /**
   * Whether to draw the link matrix. By default it is drawn only if it adds to the table of nodes.
   */
  readonly hasLinks?: boolean;
}

export function drawCluster(
  overview: ClusterOverview,
  summary: string,
  options: DrawOptions = {},
): string[] {
  const { paint = plain, columns = 80, hasLinks = hasOddLink(overview) } = options;
  const sentence = wrapText(summary, Math.min(columns, MAX_TEXT_WIDTH));
  return [
    ...drawNodes(overview, paint),
    '',
    ...(hasLinks ? [...drawLinks(overview, paint), ''] : []),
    ...sentence.map((line) => paint(line, 'bold')),
  ];
}

type NodeStyle = readonly [mark: string, colour: Colour];

const STYLES = {
  leader: ['★', 'green'],
  connected: ['●', 'green'],
  minority: ['○', 'yellow'],
  cutOff: ['◌', 'red'],
  down: ['✗', 'red'],
  paused: ['‖', 'yellow'],
  unknown: ['?', 'yellow'],
  nonMember: ['+', 'dim'],
} as const satisfies Readonly<Record<string, NodeStyle>>;

const STATE_HEADER = ['STATE', 'REACHES', 'BALLOT', 'DECIDED', 'ACCEPTED', 'LAG'] as const;

function drawNodes(overview: ClusterOverview, paint: Paint): string[] {
  const { nodes, outsiders } = overview;
  const hasZones = overview.zones !== undefined;
  const hasHosts = [...nodes, ...outsiders].some(({ host }) => host !== undefined);
  const names = ({ pid, host = '-' }: NodeOverview | NonMemberOverview) =>
    hasHosts ? [String(pid), host] : [String(pid)];
  const rows = [
    ['NODE', ...(hasHosts ? ['HOST'] : []), ...STATE_HEADER, ...(hasZones ? ['ZONE'] : [])],
    ...nodes.map((node) => [
      ...names(node),
      ...nodeCells(node, overview),
      ...(hasZones ? [node.zone ?? '-'] : []),
    ]),
    ...outsiders.map((node) => [...names(node), ...nonMemberCells(node)]),
  ];
  const styles = [...nodes.map(styleOf), ...outsiders.map(() => STYLES.nonMember)];
  return renderTable(rows).map((text, index) => {
    const style = styles[index - 1];
    return style === undefined ? `  ${paint(text, 'dim')}` : `${paint(...style)} ${text}`;
  });
}

function nonMemberCells(node: NonMemberOverview): readonly string[] {
  const { decidedIdx, lag } = node;
  const numbers = [decidedIdx, undefined, lag].map((number) => String(number ?? '-'));
  return [describeNonMember(node), '-', '-', ...numbers];
}

/** Describes a node that is not a member: `joining 43%`, `removed` or `joining, down`. */
export function describeNonMember({ state, standing, learned }: NonMemberOverview): string {
  if (state !== 'running') return `${standing}, ${state}`;
  const isLearning = standing === 'joining' && learned !== undefined;
  return isLearning ? `joining ${Math.floor(learned * 100)}%` : standing;
}

function nodeCells(node: NodeOverview, overview: ClusterOverview): readonly string[] {
  const { ballot, decidedIdx, acceptedIdx, lag } = node;
  const numbers = [decidedIdx, acceptedIdx, lag].map((number) => String(number ?? '-'));
  const shown = ballot === undefined ? '-' : `${ballot.n}@${ballot.pid}`;
  return [stateOf(node), reachOf(node, overview), shown, ...numbers];
}

function stateOf(node: NodeOverview): string {
  const { state, isAnswering, isLeader, isPreparing, follows, relaysThrough } = node;
  if (state !== 'running') return state;
  if (!isAnswering) return node.isRemote === true ? 'unreachable' : 'does not answer';
  if (isPreparing) return 'takes over';
  if (isLeader) return node.isQuorumConnected ? 'leader' : 'was leader';
  if (follows === undefined) return 'follows no leader';
  const through = relaysThrough === undefined ? '' : ` through ${relaysThrough}`;
  return `follows ${follows}${through}`;
}

function reachOf(node: NodeOverview, overview: ClusterOverview): string {
  if (node.state !== 'running') return '-';
  const count = `${node.reaches.length + 1} of ${overview.nodes.length}`;
  if (node.isQuorumConnected) return `${count}, quorum`;
  return node.isCutOff ? `${count}, cut off` : count;
}

function styleOf(node: NodeOverview): NodeStyle {
  const style = styleByRole(node);
  if (node.symptoms === undefined || style[1] === 'red') return style;
  return [style[0], isStalled(node.symptoms) ? 'red' : 'yellow'];
}

function styleByRole(node: NodeOverview): NodeStyle {
  if (node.state === 'down') return STYLES.down;
  if (node.state === 'paused') return STYLES.paused;
  if (!node.isAnswering) return STYLES.unknown;
  if (node.isLeader) return node.isQuorumConnected ? STYLES.leader : [STYLES.leader[0], 'red'];
  if (node.isCutOff) return STYLES.cutOff;
  return node.isQuorumConnected ? STYLES.connected : STYLES.minority;
}

/**
 * Draws the link matrix, with senders as rows and receivers as columns. A single node has no
 * matrix.
 */
export function drawLinks(overview: ClusterOverview, paint: Paint = plain): string[] {
  const pids = overview.nodes.map(({ pid }) => pid);
  if (pids.length < 2) return ['no links: it is the only node'];
  const header = ['FROM\\TO', ...pids.map(String)].map((cell) => cell.padEnd(CELL_WIDTH));
  const rows = pids.map((from) => {
    const cells = pids.map((to) => {
      const link = overview.links.find((at) => at.from === from && at.to === to);
      const text = link === undefined ? '·' : cellOf(link);
      const colour = link === undefined ? 'dim' : CELL_COLOURS[link.state];
      const padding = ' '.repeat(Math.max(CELL_WIDTH - text.length, 0));
      return `${colour === undefined ? text : paint(text, colour)}${padding}`;
    });
    return `${String(from).padEnd(CELL_WIDTH)} ${cells.join(' ')}`.trimEnd();
  });
  return [paint(header.join(' ').trimEnd(), 'dim'), ...rows];
}

const CELL_COLOURS: Readonly<Record<LinkOverview['state'], Colour | undefined>> = {
  works: undefined,
  cut: 'red',
  faulty: 'yellow',
  down: 'dim',
  unknown: 'yellow',
};

function cellOf({ state, fault, areEndsUp }: LinkOverview): string {
  // Show a cut even if one of the nodes is down, because the cut persists when it restarts.
  if (fault?.isCut === true) return 'cut';
  switch (state) {
    case 'works':
      return 'ok';
    case 'cut':
      return 'cut';
    case 'faulty':
      return fault === undefined ? 'faulty' : shortFault(fault);
    case 'down':
      // If one of the nodes is down, the table of nodes already shows that.
      return areEndsUp ? 'down' : '-';
    case 'unknown':
      return '?';
  }
}

/** Abbreviates a fault to fit a cell: `50ms 5%`, `50±10ms`, or `300ms+` if parts are omitted. */
export function shortFault(fault: LinkFault): string {
  const { delayMs, jitterMs, dropProbability, duplicateProbability, reorderProbability } = fault;
  const delay = jitterMs > 0 ? `${delayMs}±${jitterMs}ms` : `${delayMs}ms`;
  const parts = [
    ...(delayMs > 0 || jitterMs > 0 ? [delay] : []),
    ...(dropProbability > 0 ? [percent(dropProbability)] : []),
    ...(duplicateProbability > 0 ? ['double'] : []),
    ...(reorderProbability > 0 ? ['reorder'] : []),
    ...(fault.bytesPerSecond === undefined ? [] : ['slow']),
  ];
  const text = parts.join(' ');
  if (text.length <= CELL_WIDTH) return text;
  const first = parts[0] ?? '';
  return first.length < CELL_WIDTH && parts.length > 1 ? `${first}+` : first.slice(0, CELL_WIDTH);
}

function percent(probability: number): string {
  return `${Number((probability * 100).toPrecision(2))}%`;
}

/** True if the link matrix shows a problem that the table of nodes does not. */
export function hasOddLink(overview: ClusterOverview): boolean {
  return overview.links.some(
    ({ state, areEndsUp, fault }) => (areEndsUp && state !== 'works') || fault !== undefined,
  );
}
