/** Where the servers and the labels of the messages are drawn. */

import {
  distance,
  placeNodes,
  towards,
  type Field,
  type Places,
  type Point,
} from '../../page/draw/place-nodes.ts';
import type { Packet } from '../model/state.ts';
import { kindText } from '../model/wording.ts';

export const LABEL_HEIGHT = 24;
/** How far along its link a message is drawn, if that place is free. */
const PROGRESS = { flying: 0.48, held: 0.36, lost: 0.4, delivered: 1 };
/** The shifts that a label tries, best first: along its link, and then in pixels off it. */
const SHIFTS = [0, 13, -13, 26, -26, 39, -39, 52, -52, 78, -78].flatMap((down) =>
  [0, 0.08, -0.08, 0.16, -0.16, 0.24, -0.24].map((along) => ({ along, down })),
);

export interface Label extends Point {
  readonly packet: Packet;
  readonly halfWidth: number;
}

/** A low field has smaller servers, and a narrow one only one line of text for each. */
export function placeServers(count: number, { width, height }: Field): Places {
  const isDense = width < 480 || height < 330;
  if (!isDense && height >= 420) return { ...placeNodes(count, { width, height }), isDense };
  const [radius, savedMargin] = isDense ? [20, 36] : [26, 18];
  const { points } = placeNodes(count, { width, height: height + 2 * savedMargin });
  return { points: points.map(({ x, y }) => ({ x, y: y - savedMargin })), radius, isDense };
}

/** A label avoids the servers and the earlier labels. Its width assumes 7 pixels per character. */
export function placeLabels(
  packets: readonly Packet[],
  { points, radius }: Places,
  field: Field,
): Label[] {
  const taken = points.map((point) => ({ ...point, halfWidth: radius, halfHeight: radius }));
  const halfHeight = LABEL_HEIGHT / 2 + 0.5;
  return packets.map((packet) => {
    const [from, to] = [points[packet.from - 1]!, points[packet.to - 1]!];
    const halfWidth = kindText(packet).length * 3.5 + 20;
    if (packet.fate === 'delivered') return { ...to, packet, halfWidth };
    const choices = SHIFTS.map(({ along, down }) => {
      const { x, y } = towards(from, to, distance(from, to) * (PROGRESS[packet.fate] + along));
      return {
        x: within(x, halfWidth, field.width),
        y: within(y + down, halfHeight, field.height),
      };
    });
    const isFree = ({ x, y }: Point) =>
      taken.every(
        (other) =>
          Math.abs(other.x - x) >= other.halfWidth + halfWidth ||
          Math.abs(other.y - y) >= other.halfHeight + halfHeight,
      );
    const at = choices.find(isFree) ?? choices[0]!;
    taken.push({ ...at, halfWidth, halfHeight });
    return { ...at, packet, halfWidth };
  });
}

function within(position: number, margin: number, length: number): number {
  return Math.max(margin, Math.min(position, length - margin));
}
