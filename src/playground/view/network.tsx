/** Draws the servers and links as the dashboard does, with a label for each message on its link. */

import type { JSX } from 'preact';

import { Line, LinkDrawing } from '../../page/draw/link.js';
import type { NodeView } from '../../page/draw/node-view.js';
import { NodeDrawing, Sign } from '../../page/draw/node.js';
import {
  distance,
  placeNodes,
  towards,
  type Places,
  type Point,
} from '../../page/draw/place-nodes.js';
import { useSize } from '../../page/draw/use-size.js';
import { linkBetween, type Packet, type ServerState, type State } from '../model/state.js';
import { kindText, roleText } from '../model/wording.js';
import type { RunProps } from './use-run.js';

/** The distance in pixels between a server's outline and its links. */
const GAP = 9;
const LABEL_HEIGHT = 24;
/** More labels would hide the servers. The list of messages has them all. */
const MAX_LABELS = 8;
/** How far along its link a message is drawn. */
const PROGRESS = { flying: 0.48, held: 0.36, lost: 0.4, delivered: 1 };
const SIGNS = { flying: '→', delivered: '→', held: '‖', lost: '✕' };

export function Network(props: RunProps): JSX.Element {
  const { frame } = props;
  const { servers } = frame;
  const { ref, size } = useSize<HTMLDivElement>();
  const places = placeNodes(servers.length, size);
  const { points, radius } = places;
  return (
    <div class="field" ref={ref}>
      {size.width > 0 && (
        <svg class="graph" width={size.width} height={size.height}>
          {servers.flatMap(({ pid: a }) =>
            servers
              .slice(a)
              .map(({ pid: b }) => (
                <Link key={linkBetween(a, b)} a={a} b={b} places={places} {...props} />
              )),
          )}
          {servers.map((server, index) => (
            <g key={server.pid} aria-hidden="true">
              <NodeDrawing
                view={nodeViewOf(server, frame)}
                at={points[index]!}
                radius={radius}
                isDense={false}
                width={size.width}
                isTop={points[index]!.y < size.height / 2}
                aside={servers.length === 5 && index % 3 === 1 ? 14 : 0}
                isSelected={server.pid === frame.actor}
                isFocused={false}
              />
              {server.role === 'leader' && (
                <g style={{ transform: translate(points[index]!) }}>
                  <Sign kind="leads" y={-radius * 0.48} />
                </g>
              )}
            </g>
          ))}
          <Labels packets={frame.packets.slice(0, MAX_LABELS)} points={points} />
        </svg>
      )}
    </div>
  );
}

function nodeViewOf(server: ServerState, state: State): NodeView {
  const { pid, role } = server;
  const { servers, cutLinks } = state;
  const { length } = servers.filter(
    (other) => other.role !== 'crashed' && !cutLinks.includes(linkBetween(pid, other.pid)),
  );
  const hasQuorum = length > servers.length / 2;
  if (role === 'crashed') return { pid, kind: 'down', hasQuorum, label: role, note: '' };
  const kind = role === 'leader' ? 'leads' : hasQuorum ? 'connected' : 'alone';
  const label = roleText(server, state);
  const note = hasQuorum ? '' : `reaches ${length} of ${servers.length}`;
  return { pid, kind, hasQuorum: hasQuorum && label === role, label, note };
}

interface LinkProps extends RunProps {
  readonly a: number;
  readonly b: number;
  readonly places: Places;
}

function Link({ a, b, places: { points, radius }, frame, play }: LinkProps): JSX.Element {
  const [from, to] = [points[a - 1]!, points[b - 1]!];
  const ends = [towards(from, to, radius + GAP), towards(to, from, radius + GAP)] as const;
  const link = linkBetween(a, b);
  const isCut = frame.cutLinks.includes(link);
  const isOff = [a, b].some((pid) => frame.servers[pid - 1]?.role === 'crashed');
  const kind = isCut ? 'cut' : isOff ? 'off' : 'works';
  const toggle = () => play({ kind: isCut ? 'heal' : 'cut', links: [link] });
  const handleKey = (event: KeyboardEvent) => {
    if (event.key !== 'Enter' && event.key !== ' ') return;
    event.preventDefault();
    toggle();
  };
  return (
    <g class="wire" role="button" tabindex={0} onClick={toggle} onKeyDown={handleKey}>
      <title>{`${isCut ? 'Heal' : 'Cut'} link ${link}`}</title>
      <Line from={ends[0]} to={ends[1]} />
      <LinkDrawing
        view={{ a, b, kind, arrivesAt: undefined, chip: undefined }}
        ends={ends}
        middle={towards(from, to, distance(from, to) / 2)}
        isMarked={false}
        isSelected={false}
        isFocused={false}
      />
    </g>
  );
}

interface LabelsProps {
  readonly packets: readonly Packet[];
  readonly points: readonly Point[];
}

/** A label moves down until it covers no other. Its width assumes 7 pixels per character. */
function Labels({ packets, points }: LabelsProps): JSX.Element {
  const taken: (Point & { readonly half: number })[] = [];
  // A stable order keeps each element in place, so that its animation does not start again.
  const labels = packets
    .toSorted((a, b) => a.id - b.id)
    .map((packet) => {
      const { id, fate } = packet;
      const [from, to] = [points[packet.from - 1]!, points[packet.to - 1]!];
      const half = kindText(packet).length * 3.5 + 20;
      const at = { ...towards(from, to, distance(from, to) * PROGRESS[fate]), half };
      const covers = (other: typeof at) =>
        Math.abs(other.x - at.x) < other.half + half && Math.abs(other.y - at.y) <= LABEL_HEIGHT;
      while (taken.some(covers)) at.y += 2;
      if (fate !== 'delivered') taken.push(at);
      const degrees =
        SIGNS[fate] === '→' ? (Math.atan2(to.y - from.y, to.x - from.x) * 180) / Math.PI : 0;
      const style = { transform: translate(at), '--origin': translate(from) };
      return (
        <g key={id} class={`packet ${fate}`} style={style}>
          <rect x={-half} y={-LABEL_HEIGHT / 2} width={2 * half} height={LABEL_HEIGHT} rx="12" />
          <text x="-7" y="4">
            {kindText(packet)}
          </text>
          <text y="4" transform={`translate(${half - 13}) rotate(${degrees})`}>
            {SIGNS[fate]}
          </text>
        </g>
      );
    });
  return <g aria-hidden="true">{labels}</g>;
}

function translate({ x, y }: Point): string {
  return `translate(${x.toFixed(1)}px, ${y.toFixed(1)}px)`;
}
