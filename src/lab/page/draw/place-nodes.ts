/**
 * Places the nodes on an ellipse, with space for their labels. The first is at the top, except that
 * two nodes are side by side and a single node is in the middle.
 *
 * Coordinates are screen pixels instead of a scaled view box, so that text keeps its size.
 */

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface Field {
  readonly width: number;
  readonly height: number;
}

export interface Places {
  readonly points: readonly Point[];
  /** The radius of each node. */
  readonly radius: number;
  /** The nodes are too close, or the field is too narrow, for two text lines each. */
  readonly isDense: boolean;
}

const RADIUS = 34;
const SMALLEST_RADIUS = 18;
/** Nodes shrink on a narrow screen, to leave space for the links. */
const RADIUS_OF_WIDTH = 1 / 13;
/** The height of two text lines, including their margins. */
const LABEL = 62;
const TEXT = 52;
const HALF_TEXT = 36;
/** The margin to the left and right of the outermost nodes. */
const ASIDE = 20;
/** The preferred ratio of the ellipse's width to its height. */
const STRETCH = 1.3;
/**
 * If the field (the drawing area) is low but wide enough, the ellipse keeps this horizontal radius.
 */
const MIN_RADIUS_X = 200;
/** In a narrower field, a second text line would cover the links. */
const MIN_WIDTH_FOR_NOTES = 480;
const HIGHEST = 230;

export function placeNodes(count: number, field: Field): Places {
  const middle = { x: field.width / 2, y: field.height / 2 };
  const largest = Math.min(RADIUS, Math.max(field.width * RADIUS_OF_WIDTH, SMALLEST_RADIUS));
  if (count <= 1) return { points: count === 0 ? [] : [middle], radius: largest, isDense: false };
  const units = Array.from({ length: count }, (_, index) => {
    // Two nodes are placed side by side.
    const angle = (2 * Math.PI * index) / count - (count === 2 ? Math.PI / 2 : 0);
    return { x: Math.sin(angle), y: -Math.cos(angle) };
  });
  const top = Math.min(...units.map(({ y }) => y));
  const height = Math.max(...units.map(({ y }) => y)) - top;
  const reach = Math.max(...units.map(({ x }) => x));
  const maxRadiusY = (field.height - 2 * (largest + LABEL)) / Math.max(height, 0.1);
  const radiusY = Math.max(Math.min(maxRadiusY, HIGHEST), 40);
  const wantedX = Math.max(radiusY * STRETCH, MIN_RADIUS_X);
  const radiusX = Math.max(Math.min(wantedX, (middle.x - largest - ASIDE) / reach), 40);
  const centre = middle.y - radiusY * (top + height / 2);
  const points = units.map(({ x, y }) => ({ x: middle.x + x * radiusX, y: centre + y * radiusY }));
  const gaps = points.map((point, index) => distance(point, points.at(index - 1)!));
  const radius = Math.max(Math.min(largest, (Math.min(...gaps) - 36) / 2), SMALLEST_RADIUS);
  const isDense = field.width < MIN_WIDTH_FOR_NOTES || isCrowded(points, radius);
  return { points, radius, isDense };
}

/** Whether two text lines below any node would overlap another node. */
function isCrowded(points: readonly Point[], radius: number): boolean {
  return points.some((node) => {
    return points.some(({ x, y }) => {
      const isBelow = y > node.y && y - node.y < 2 * radius + TEXT;
      return isBelow && Math.abs(x - node.x) < radius + HALF_TEXT;
    });
  });
}

export function distance(a: Point, b: Point): number {
  return Math.hypot(a.x - b.x, a.y - b.y);
}

/** Returns the point `pixels` away from `from` in the direction of `to`. */
export function towards(from: Point, to: Point, pixels: number): Point {
  const part = pixels / Math.max(distance(from, to), 1);
  return { x: from.x + (to.x - from.x) * part, y: from.y + (to.y - from.y) * part };
}
