/**
 * Draws the cluster as SVG, as a pure function of an update (the cluster's state at one poll) and the
 * pointer state.
 *
 * The drawing is hidden from screen readers; item-list.tsx provides the accessible version.
 */

import type { JSX } from 'preact';

import type { DashboardUpdate } from '../state/api-types.ts';
import { isSame, type Selection } from '../state/selection.ts';
import { linksCrossed, type PlacedLink, type PlacedNode } from './cut-line.ts';
import { linkViews, type LinkView } from './link-view.ts';
import { Flow, Line, LinkDrawing } from './link.tsx';
import { leaderShown, nodeViews, type NodeView } from './node-view.ts';
import { NodeDrawing, Sign } from './node.tsx';
import {
  distance,
  placeNodes,
  towards,
  type Field,
  type Places,
  type Point,
} from './place-nodes.ts';

export interface GraphProps {
  readonly update: DashboardUpdate;
  readonly field: Field;
  readonly selected: Selection | undefined;
  readonly focused: Selection | undefined;
  /** The line that the user is drawing to cut links. */
  readonly cutLine: readonly [Point, Point] | undefined;
}

/** The positions of nodes and links, used for both drawing and hit testing. */
export interface GraphLayout extends Places {
  readonly nodes: readonly (PlacedNode & { readonly view: NodeView })[];
  readonly links: readonly (PlacedLink & { readonly view: LinkView })[];
}

/** The distance in pixels between a node's outline and its links. */
const GAP = 9;
/** The height in pixels of the two text lines below a node. */
const TEXT = 34;
const HALF_TEXT = 36;
const ASIDE = 24;

export function layOut(update: DashboardUpdate, field: Field): GraphLayout {
  const views = nodeViews(update.picture);
  const places = placeNodes(views.length, field);
  const nodes = views.map((view, at) => ({ pid: view.pid, view, at: places.points[at]! }));
  const pointOf = (pid: number) => nodes.find((node) => node.pid === pid)!.at;
  const links = linkViews(update.picture).map((view) => {
    const { a, b } = view;
    return { a, b, view, ends: [pointOf(a), pointOf(b)] as const };
  });
  return { ...places, nodes, links };
}

export function Graph(props: GraphProps): JSX.Element {
  const { update, field, selected, focused, cutLine } = props;
  const layout = layOut(update, field);
  const marked = cutLine === undefined ? [] : linksCrossed(...cutLine, layout.links);
  const away = layout.radius + GAP;
  const lowest = Math.max(...layout.nodes.map(({ at }) => at.y));
  return (
    <svg
      class="graph"
      viewBox={`0 0 ${field.width} ${field.height}`}
      width={field.width}
      height={field.height}
      aria-hidden="true"
    >
      {layout.links.map((link) => {
        const [a, b] = link.ends;
        const self: Selection = { kind: 'link', a: link.a, b: link.b };
        return (
          <LinkDrawing
            key={`${link.a}-${link.b}`}
            view={link.view}
            ends={[towards(a, b, away), towards(b, a, away)]}
            middle={middleOf(textEnd(a, b, away), textEnd(b, a, away))}
            isMarked={marked.includes(link)}
            isSelected={isSame(selected, self)}
            isFocused={isSame(focused, self)}
          />
        );
      })}
      <Flows update={update} layout={layout} />
      {layout.nodes.map(({ pid, view, at }, index) => (
        <NodeDrawing
          key={pid}
          view={view}
          at={at}
          radius={layout.radius}
          isDense={layout.isDense}
          width={field.width}
          isTop={index === 0 && layout.nodes.length > 2}
          aside={at.y < lowest - 60 ? ASIDE : 0}
          isSelected={isSame(selected, { kind: 'node', pid })}
          isFocused={isSame(focused, { kind: 'node', pid })}
        />
      ))}
      <Star update={update} layout={layout} />
      {cutLine !== undefined && <Line class="cut-line" from={cutLine[0]} to={cutLine[1]} />}
    </svg>
  );
}

/** Returns the point where a link emerges from the text below its node. */
function textEnd(node: Point, other: Point, away: number): Point {
  const down = (other.y - node.y) / distance(node, other);
  const aside = Math.abs(other.x - node.x) / distance(node, other);
  const below = away + TEXT;
  const isCovered = down > 0 && (aside / down) * below < HALF_TEXT;
  return towards(node, other, isCovered ? below / down : away);
}

/**
 * Returns the position of a link's rate label, or undefined if the graph is too crowded for one.
 */
function rateLabelPoint(from: Point, to: Point, { radius, nodes }: GraphLayout): Point | undefined {
  const [a, b] = [textEnd(from, to, radius + GAP), textEnd(to, from, radius + GAP)];
  return nodes.length <= 5 && distance(a, b) > 80 ? middleOf(a, b) : undefined;
}

function middleOf(a: Point, b: Point): Point {
  return { x: (a.x + b.x) / 2, y: (a.y + b.y) / 2 };
}

interface PartProps {
  readonly update: DashboardUpdate;
  readonly layout: GraphLayout;
}

/** The leader's star is a single element, so that CSS can animate its move to a new leader. */
function Star({ update, layout }: PartProps): JSX.Element | null {
  const leader = leaderShown(update.picture);
  const node = layout.nodes.find(({ pid, view }) => pid === leader && view.kind === 'leads');
  if (node === undefined) return null;
  const [x, y] = [node.at.x, node.at.y - layout.radius * 0.48].map((value) => value.toFixed(1));
  return (
    <g key="star" class="travels" style={{ transform: `translate(${x}px, ${y}px)` }}>
      <Sign kind="leads" />
    </g>
  );
}

/** Animates the replication from the leader to each follower with a working link. */
function Flows({ update, layout }: PartProps): JSX.Element {
  const { picture: overview, writesPerSecond } = update;
  const leader = layout.nodes.find(({ pid }) => pid === overview.leader);
  const followers = layout.nodes.flatMap(({ pid, at }) => {
    const link = overview.links.find(({ from, to }) => from === overview.leader && to === pid);
    if (link?.state !== 'works' && link?.state !== 'faulty') return [];
    return [{ pid, at, isPlain: link.state === 'works' }];
  });
  return (
    <>
      {leader !== undefined &&
        followers.map(({ pid, at, isPlain }) => (
          <Flow
            key={`flow-${pid}`}
            from={towards(leader.at, at, layout.radius + GAP)}
            to={towards(at, leader.at, layout.radius + GAP)}
            writesPerSecond={writesPerSecond}
            labelAt={isPlain ? rateLabelPoint(leader.at, at, layout) : undefined}
          />
        ))}
    </>
  );
}
