/** Draws a link, and the moving dots that show replication on it. */

import type { JSX } from 'preact';

import type { LinkView } from './link-view.ts';
import { towards, type Point } from './place-nodes.ts';
import { countText } from './format.ts';

export interface LinkProps {
  readonly view: LinkView;
  /** The end points at node `a` and at node `b`. */
  readonly ends: readonly [Point, Point];
  /**
   * The middle of the part that no node label covers. The cross, arrowhead or fault label is drawn
   * here.
   */
  readonly middle: Point;
  /** The line that the user is drawing crosses this link. */
  readonly isMarked: boolean;
  readonly isSelected: boolean;
  readonly isFocused: boolean;
}

export function LinkDrawing(props: LinkProps): JSX.Element {
  const { view, ends, isMarked, isSelected, isFocused } = props;
  const classes = ['link', view.kind, isMarked ? 'marked' : ''].filter((name) => name !== '');
  return (
    <g class={classes.join(' ')} data-link={`${view.a}-${view.b}`}>
      {(isSelected || isFocused) && (
        <Line class={isFocused ? 'glow focus' : 'glow'} from={ends[0]} to={ends[1]} />
      )}
      <LinkBody {...props} />
    </g>
  );
}

function LinkBody({ view, ends: [a, b], middle }: LinkProps): JSX.Element {
  switch (view.kind) {
    case 'works':
    case 'off':
      return <Line from={a} to={b} />;
    case 'faulty':
      return (
        <>
          <Line from={a} to={b} />
          <Chip at={middle} text={view.chip ?? ''} />
        </>
      );
    case 'cut':
      return (
        <>
          <Line from={a} to={towards(middle, a, 13)} />
          <Line from={b} to={towards(middle, b, 13)} />
          <path class="cross" transform={at(middle)} d="M -5-5 5 5M 5-5-5 5" />
        </>
      );
    case 'oneWay': {
      const [from, to] = view.arrivesAt === view.a ? [b, a] : [a, b];
      const degrees = (Math.atan2(to.y - from.y, to.x - from.x) * 180) / Math.PI;
      return (
        <>
          <Line class="half" from={from} to={middle} />
          <path class="arrow" transform={`${at(middle)} rotate(${degrees.toFixed(1)})`} d={ARROW} />
          <Line from={to} to={towards(middle, to, 16)} />
        </>
      );
    }
  }
}

const ARROW = 'M 8 0-4-6.5v13Z';

function at({ x, y }: Point): string {
  return `translate(${x.toFixed(1)} ${y.toFixed(1)})`;
}

interface LineProps {
  readonly class?: string;
  readonly from: Point;
  readonly to: Point;
  readonly pathLength?: number;
}

export function Line({ from, to, ...rest }: LineProps): JSX.Element {
  const [x1, y1, x2, y2] = [from.x, from.y, to.x, to.y].map((value) => value.toFixed(1));
  return <line {...rest} x1={x1} y1={y1} x2={x2} y2={y2} />;
}

/** The width assumes about 7 pixels per character. */
function Chip({ at: middle, text }: { readonly at: Point; readonly text: string }): JSX.Element {
  const width = text.length * 7 + 16;
  return (
    <g class="chip" transform={at(middle)}>
      <rect x={-width / 2} y="-11" width={width} height="22" rx="11" />
      <text y="4">{text}</text>
    </g>
  );
}

interface FlowProps {
  readonly from: Point;
  readonly to: Point;
  readonly writesPerSecond: number;
  /** The position of the rate label, or undefined if the link is faulty or has no space for it. */
  readonly labelAt: Point | undefined;
}

/**
 * One to four moving dots show the logarithm of the write rate; they are not single messages. With
 * reduced motion, page.css shows the rate as a number instead. `pathLength` is fixed so that a dot
 * takes the same time on every link.
 */
export function Flow({ from, to, writesPerSecond, labelAt }: FlowProps): JSX.Element | null {
  if (writesPerSecond < 0.5) return null;
  const dots = Math.min(Math.max(1 + Math.floor(Math.log10(writesPerSecond)), 1), 4);
  return (
    <>
      <Line class={`flow dots-${dots}`} from={from} to={to} pathLength={60} />
      {labelAt !== undefined && (
        <text class="rate" transform={at(labelAt)} y="4">
          {`${countText(writesPerSecond)}/s`}
        </text>
      )}
    </>
  );
}
