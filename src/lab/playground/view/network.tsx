/** Draws the servers and links as the dashboard does, with a label for each message on its link. */

import type { JSX } from 'preact';

import { Line, LinkDrawing } from '../../page/draw/link.tsx';
import type { NodeView } from '../../page/draw/node-view.ts';
import { NodeDrawing, Sign } from '../../page/draw/node.tsx';
import { distance, towards, type Places, type Point } from '../../page/draw/place-nodes.ts';
import { useSize } from '../../page/draw/use-size.ts';
import { ELECTION_CONDITIONS, nearnessOf } from '../model/election.ts';
import { linkBetween, type ServerState, type State } from '../model/state.ts';
import { kindText, roleText } from '../model/wording.ts';
import { LABEL_HEIGHT, placeLabels, placeServers, type Label } from './layout.ts';
import type { RunProps } from './use-run.ts';

/** The distance in pixels between a server's outline and its links. */
const GAP = 9;
/** More labels would hide the servers. The list of messages has them all. */
const MAX_LABELS = 8;
const SIGNS = { flying: '→', delivered: '→', held: '‖', lost: '✕' };

export function Network(props: RunProps): JSX.Element {
  const { frame, select } = props;
  const { servers } = frame;
  const { ref, size } = useSize<HTMLDivElement>();
  const places = placeServers(servers.length, size);
  const { points, radius, isDense } = places;
  // A stable order keeps each element in place, so that its animation does not start again.
  const packets = frame.packets.slice(0, MAX_LABELS).sort((a, b) => a.id - b.id);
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
            <g
              key={server.pid}
              class="host"
              aria-label={`Inspect server ${server.pid}`}
              {...asButton(() => select({ kind: 'server', id: server.pid }))}
            >
              <title>{nearnessOf(server, frame).text}</title>
              <NodeDrawing
                view={nodeViewOf(server, frame)}
                at={points[index]!}
                radius={radius}
                isDense={isDense}
                width={size.width}
                isTop={points[index]!.y < size.height / 2}
                aside={servers.length === 5 && index % 3 === 1 ? 14 : 0}
                isSelected={server.pid === frame.actor}
                isFocused={false}
              />
              <g style={{ transform: translate(points[index]!) }}>
                {server.role === 'leader' && <Sign kind="leads" y={-radius * 0.48} />}
                {server.role !== 'crashed' && (
                  <ElectionRing radius={radius + 6} metCount={nearnessOf(server, frame).metCount} />
                )}
              </g>
            </g>
          ))}
          {placeLabels(packets, places, size).map((label) => (
            <PacketLabel key={label.packet.id} label={label} points={points} {...props} />
          ))}
        </svg>
      )}
    </div>
  );
}

function asButton(press: () => void): JSX.IntrinsicElements['g'] {
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key !== 'Enter' && event.key !== ' ') return;
    event.preventDefault();
    press();
  };
  return { role: 'button', tabindex: 0, onClick: press, onKeyDown };
}

/** Has one arc for each condition of an election, clockwise from the top. */
function ElectionRing({ radius, metCount }: Record<'radius' | 'metCount', number>): JSX.Element {
  const degrees = 360 / ELECTION_CONDITIONS;
  return (
    <g class="election">
      {Array.from({ length: ELECTION_CONDITIONS }, (_, index) => (
        <circle
          key={index}
          class={index < metCount ? 'met' : undefined}
          r={radius}
          pathLength={360}
          stroke-dasharray={`${degrees - 12} 360`}
          transform={`rotate(${index * degrees - 84})`}
        />
      ))}
    </g>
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
  return (
    <g class="wire" {...asButton(toggle)}>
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

interface LabelProps extends RunProps {
  readonly label: Label;
  readonly points: readonly Point[];
}

function PacketLabel({ label, points, select }: LabelProps): JSX.Element {
  const { packet, halfWidth } = label;
  const { id, fate } = packet;
  const [from, to] = [points[packet.from - 1]!, points[packet.to - 1]!];
  const degrees =
    SIGNS[fate] === '→' ? (Math.atan2(to.y - from.y, to.x - from.x) * 180) / Math.PI : 0;
  return (
    <g
      class={`packet ${fate}`}
      style={{ transform: translate(label), '--origin': translate(from) }}
      aria-label={`Inspect ${kindText(packet)} from ${packet.from} to ${packet.to}`}
      {...asButton(() => select({ kind: 'packet', id }))}
    >
      <rect
        x={-halfWidth}
        y={-LABEL_HEIGHT / 2}
        width={2 * halfWidth}
        height={LABEL_HEIGHT}
        rx="12"
      />
      <text x="-7" y="4">
        {kindText(packet)}
      </text>
      <text y="4" transform={`translate(${halfWidth - 13}) rotate(${degrees})`}>
        {SIGNS[fate]}
      </text>
    </g>
  );
}

function translate({ x, y }: Point): string {
  return `translate(${x.toFixed(1)}px, ${y.toFixed(1)}px)`;
}
