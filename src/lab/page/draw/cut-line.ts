/**
 * Hit testing for the graph: the node or link under a point, and the links that a drawn line
 * crosses. Using geometry avoids invisible wide SVG shapes for catching the pointer.
 */

import { distance, type Point } from './place-nodes.ts';

export interface PlacedLink {
  readonly a: number;
  readonly b: number;
  readonly ends: readonly [Point, Point];
}

export interface PlacedNode {
  readonly pid: number;
  readonly at: Point;
}

/** Half the size of the smallest touch target. */
const NEAR_PX = 17;

export function linksCrossed(
  from: Point,
  to: Point,
  links: readonly PlacedLink[],
): readonly PlacedLink[] {
  return links.filter(({ ends: [a, b] }) => {
    return side(from, to, a) !== side(from, to, b) && side(a, b, from) !== side(a, b, to);
  });
}

/** Tells on which side of the line through `from` and `to` the point `at` is. */
function side(from: Point, to: Point, at: Point): boolean {
  return (to.x - from.x) * (at.y - from.y) > (to.y - from.y) * (at.x - from.x);
}

export function nodeAt(
  at: Point,
  nodes: readonly PlacedNode[],
  radius: number,
): PlacedNode | undefined {
  return nodes.find((node) => distance(node.at, at) <= Math.max(radius, NEAR_PX) + 4);
}

/** Returns the nearest link within `NEAR_PX` of the point. */
export function linkAt(at: Point, links: readonly PlacedLink[]): PlacedLink | undefined {
  const near = links.map((link) => ({ link, away: awayFrom(at, link.ends) }));
  const [nearest] = near.sort((a, b) => a.away - b.away);
  return nearest !== undefined && nearest.away <= NEAR_PX ? nearest.link : undefined;
}

function awayFrom(at: Point, [a, b]: readonly [Point, Point]): number {
  const length = Math.max(distance(a, b), 1);
  const along = ((at.x - a.x) * (b.x - a.x) + (at.y - a.y) * (b.y - a.y)) / length;
  const part = Math.min(Math.max(along / length, 0), 1);
  return distance(at, { x: a.x + (b.x - a.x) * part, y: a.y + (b.y - a.y) * part });
}
