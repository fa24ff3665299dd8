/** Draws a node: its outline, state sign, id and two text lines. */

import type { JSX } from 'preact';

import type { NodeKind, NodeView } from './node-view.ts';
import type { Point } from './place-nodes.ts';

export interface NodeProps {
  readonly view: NodeView;
  readonly at: Point;
  readonly radius: number;
  readonly isDense: boolean;
  /** The width of the graph. Labels are moved to stay inside it. */
  readonly width: number;
  /** The top node has its labels above it, away from the links. */
  readonly isTop: boolean;
  /** Pixels by which the labels move outwards, to clear links that run downwards. */
  readonly aside: number;
  readonly isSelected: boolean;
  readonly isFocused: boolean;
}

/** Below this radius the id uses a smaller font, so that it does not touch the sign. */
const SMALL = 26;

export function NodeDrawing(props: NodeProps): JSX.Element {
  const { view, at, radius, isSelected, isFocused } = props;
  const classes = ['node', view.kind, view.hasQuorum ? 'quorate' : '', isSelected ? 'chosen' : ''];
  return (
    <g
      class={classes.filter((name) => name !== '').join(' ')}
      data-node={view.pid}
      transform={`translate(${at.x.toFixed(1)} ${at.y.toFixed(1)})`}
    >
      {isSelected && <circle class="glow" r={radius + 12} />}
      {view.kind === 'connected' && <circle class="halo" r={radius + 6} />}
      <circle class="body" r={radius} />
      {isFocused && <circle class="focus" r={radius + (view.kind === 'connected' ? 10 : 5)} />}
      {view.kind !== 'leads' && <Sign kind={view.kind} y={-radius * 0.48} />}
      <text class={radius < SMALL ? 'pid small' : 'pid'} y={radius * 0.42}>
        {view.pid}
      </text>
      <NodeText {...props} />
    </g>
  );
}

/** The widths assume about 8 pixels per character for the label, and 7 for the note. */
function NodeText({ view, at, radius, isDense, isTop, width, aside }: NodeProps): JSX.Element {
  const lines = isDense || view.note === '' ? 1 : 2;
  // A dense graph has no space for both, and the node's sign also shows its role.
  const label =
    view.host === undefined ? view.label : isDense ? view.host : `${view.host}: ${view.label}`;
  const half = Math.max(label.length * 4, lines === 2 ? view.note.length * 3.5 : 0) + 6;
  const away = Math.sign(at.x - width / 2) * aside;
  const x = Math.round(Math.max(Math.min(at.x + away, width - half), half) - at.x);
  const first = isTop ? -radius - 16 - (lines - 1) * 17 : radius + 25;
  return (
    <>
      <text class="what" x={x} y={first}>
        {label}
      </text>
      {lines === 2 && (
        <text class="note" x={x} y={first + 17}>
          {view.note}
        </text>
      )}
    </>
  );
}

/** Draws a state sign, about ten pixels wide and centred on the origin. */
export function Sign({ kind, y = 0 }: { readonly kind: NodeKind; readonly y?: number }) {
  const transform = `translate(0 ${y.toFixed(1)})`;
  switch (kind) {
    case 'leads':
      return <path class="sign star" transform={transform} d={STAR} />;
    case 'connected':
      return <circle class="sign dot" transform={transform} r="5" />;
    case 'alone':
      return <circle class="sign ring" transform={transform} r="4.5" />;
    case 'paused':
      return <path class="sign bars" transform={transform} d="M -3.5-5v10M 3.5-5v10" />;
    case 'down':
      return <path class="sign bars" transform={transform} d="M -5-5 5 5M 5-5-5 5" />;
    case 'silent':
      return (
        <text class="sign question" transform={transform} y="5">
          ?
        </text>
      );
    case 'outside':
      return <path class="sign bars" transform={transform} d="M 0-5v10M -5 0h10" />;
  }
}

const STAR = 'M 0-8.5 2.2-3 8.1-2.6 3.6 1.2 5 6.9 0 3.8-5 6.9-3.6 1.2-8.1-2.6-2.2-3Z';
