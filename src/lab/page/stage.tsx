/**
 * The interactive graph. A click selects a node or link, and a drawn line cuts the links that it
 * crosses. The bar below has the buttons for scenarios (predefined partitions) and the result of
 * the last action.
 */

import type { JSX } from 'preact';
import { useCallback, useEffect, useRef, useState } from 'preact/hooks';

import { healing, scenarios } from './state/commands.ts';
import { ActionButtons, type ActionsProps } from './draw/buttons.tsx';
import { linkAt, linksCrossed, nodeAt } from './draw/cut-line.ts';
import { Graph, layOut, type GraphLayout } from './draw/graph.tsx';
import { ItemList } from './draw/item-list.tsx';
import { NoticeLine, type Notice } from './draw/notice-line.tsx';
import { distance, type Point } from './draw/place-nodes.ts';
import { useSize } from './draw/use-size.ts';
import type { DashboardUpdate } from './state/api-types.ts';
import type { Selection } from './state/selection.ts';

export interface StageProps extends Omit<ActionsProps, 'actions'> {
  readonly update: DashboardUpdate;
  readonly selected: Selection | undefined;
  readonly notice: Notice | undefined;
  readonly onSelect: (selection: Selection) => void;
  /** Selects an item and moves the keyboard focus to its actions. */
  readonly onOpen: (selection: Selection) => void;
  readonly onHelp: () => void;
}

type CutLine = readonly [Point, Point];

/** A pointer that moves at most this far is a click. */
const DRAWN_PX = 8;

export function Stage(props: StageProps): JSX.Element {
  const { update, selected, canAct, onAct, onSelect, onOpen } = props;
  const { ref, size } = useSize<HTMLDivElement>();
  const [focused, setFocused] = useState<Selection | undefined>(undefined);
  const layout = layOut(update, size);
  const { cutLine, ...pointer } = usePointer({ layout, canAct, onAct, onSelect });
  const focus = useCallback(
    (item: Selection | undefined) => {
      setFocused(item);
      if (item !== undefined) onSelect(item);
    },
    [onSelect],
  );
  const isLarge = update.picture.nodes.length + update.picture.outsiders.length > 5;
  return (
    <>
      <div
        class={isLarge ? 'field large' : 'field'}
        ref={ref}
        {...pointer}
        onTouchEnd={suppressClick}
      >
        {size.width > 0 && (
          <Graph
            update={update}
            field={size}
            selected={selected}
            focused={focused}
            cutLine={cutLine}
          />
        )}
      </div>
      <ItemList overview={update.picture} selected={selected} onFocus={focus} onOpen={onOpen} />
      <div class="bar">
        <Message {...props} crossed={cutLine && namesCrossed(layout, cutLine)} />
        <ActionButtons
          actions={[...scenarios(update.picture), healing(update.picture)]}
          canAct={canAct}
          onAct={onAct}
        />
      </div>
    </>
  );
}

interface MessageProps extends StageProps {
  /** The links that the line being drawn would cut, or undefined if there is no such line. */
  readonly crossed: readonly string[] | undefined;
}

function Message({ crossed, notice, onHelp }: MessageProps): JSX.Element {
  if (crossed !== undefined) {
    const text =
      crossed.length === 0 ? 'Drag across links to cut them.' : `omnikv cut ${crossed.join(' ')}`;
    return <p class="message">{text}</p>;
  }
  if (notice !== undefined) return <NoticeLine notice={notice} />;
  return (
    <p class="message">
      Click a node or link, or drag across links to cut them.{' '}
      <button type="button" class="key" aria-label="Keyboard shortcuts" onClick={onHelp}>
        ?
      </button>
    </p>
  );
}

/** Names the links that the line crosses, except those that are already cut. */
function namesCrossed(layout: GraphLayout, cutLine: CutLine): readonly string[] {
  const crossed = linksCrossed(...cutLine, layout.links).map(({ a, b }) => `${a}-${b}`);
  const cut = layout.links.filter(({ view }) => view.kind === 'cut').map(({ a, b }) => `${a}-${b}`);
  return crossed.filter((name) => !cut.includes(name));
}

interface PointerOptions extends Pick<StageProps, 'canAct' | 'onAct' | 'onSelect'> {
  readonly layout: GraphLayout;
}

function usePointer({ layout, canAct, onAct, onSelect }: PointerOptions) {
  const [cutLine, setCutLine] = useState<CutLine | undefined>(undefined);
  const from = useRef<Point | undefined>(undefined);
  const stop = useCallback(() => {
    from.current = undefined;
    setCutLine(undefined);
  }, []);
  useEffect(() => {
    const onKey = (event: KeyboardEvent) => {
      if (event.key === 'Escape') stop();
    };
    document.addEventListener('keydown', onKey);
    return () => document.removeEventListener('keydown', onKey);
  }, [stop]);
  const isOnNode = (at: Point) => nodeAt(at, layout.nodes, layout.radius) !== undefined;
  return {
    cutLine,
    onPointerDown(event: PointerEvent) {
      if (event.button !== 0) return;
      from.current = pointOf(event);
      if (event.currentTarget instanceof Element) {
        event.currentTarget.setPointerCapture(event.pointerId);
      }
    },
    onPointerMove(event: PointerEvent) {
      const start = from.current;
      if (start === undefined || !canAct || isOnNode(start)) return;
      const to = pointOf(event);
      if (cutLine !== undefined || distance(start, to) > DRAWN_PX) setCutLine([start, to]);
    },
    onPointerUp(event: PointerEvent) {
      const start = from.current;
      if (start === undefined) return;
      const to = pointOf(event);
      if (distance(start, to) <= DRAWN_PX) {
        const hit = selectionAt(layout, to);
        if (hit !== undefined) onSelect(hit);
      } else if (canAct && !isOnNode(start)) {
        const names = namesCrossed(layout, [start, to]);
        if (names.length > 0) onAct(['cut', ...names]);
      }
      stop();
    },
    onPointerCancel: stop,
  };
}

/** On a phone, the selection's actions can appear under the finger, and the tap's click would press one. */
function suppressClick(event: TouchEvent): void {
  if (event.cancelable) event.preventDefault();
}

function selectionAt(layout: GraphLayout, at: Point): Selection | undefined {
  const node = nodeAt(at, layout.nodes, layout.radius);
  if (node !== undefined) return { kind: 'node', pid: node.pid };
  const link = linkAt(at, layout.links);
  return link && { kind: 'link', a: link.a, b: link.b };
}

function pointOf(event: PointerEvent): Point {
  const { currentTarget, clientX, clientY } = event;
  if (!(currentTarget instanceof Element)) return { x: 0, y: 0 };
  const { left, top } = currentTarget.getBoundingClientRect();
  return { x: clientX - left, y: clientY - top };
}
