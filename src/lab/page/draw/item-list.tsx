/**
 * The graph for keyboards and screen readers: a hidden list with one button per node and link. Tab
 * enters the list, the arrow keys move within it, and Enter jumps to the item's actions.
 */

import type { JSX } from 'preact';

import type { ClusterOverview } from '../state/api-types.ts';
import { isSame, nameOf, type Selection } from '../state/selection.ts';
import { describeLink, linkViews } from './link-view.ts';
import { describeNode, nodeViews } from './node-view.ts';

export interface ItemListProps {
  readonly overview: ClusterOverview;
  readonly selected: Selection | undefined;
  readonly onFocus: (item: Selection | undefined) => void;
  readonly onOpen: (item: Selection) => void;
}

interface Item {
  readonly self: Selection;
  readonly label: string;
}

export function itemsOf(overview: ClusterOverview): readonly Item[] {
  return [
    ...nodeViews(overview).map((view) => {
      return {
        self: { kind: 'node', pid: view.pid },
        label: describeNode(overview, view),
      } as const;
    }),
    ...linkViews(overview).map((view) => {
      const { a, b } = view;
      return { self: { kind: 'link', a, b }, label: describeLink(view) } as const;
    }),
  ];
}

const STEPS: Readonly<Record<string, number>> = {
  ArrowRight: 1,
  ArrowDown: 1,
  ArrowLeft: -1,
  ArrowUp: -1,
  Home: Number.NEGATIVE_INFINITY,
  End: Number.POSITIVE_INFINITY,
};

export function ItemList({ overview, selected, onFocus, onOpen }: ItemListProps): JSX.Element {
  const items = itemsOf(overview);
  const current = Math.max(
    items.findIndex(({ self }) => isSame(self, selected)),
    0,
  );
  const move = (event: KeyboardEvent) => {
    const step = STEPS[event.key];
    const list = event.currentTarget;
    if (step === undefined || !(list instanceof HTMLElement)) return;
    event.preventDefault();
    const next = Math.min(Math.max(current + step, 0), items.length - 1);
    list.querySelectorAll('button')[next]?.focus();
  };
  return (
    <ul class="items" role="list" aria-label="Nodes and links" onKeyDown={move}>
      {items.map(({ self, label }, index) => (
        <li key={nameOf(self)}>
          <button
            type="button"
            tabIndex={index === current ? 0 : -1}
            data-item={nameOf(self)}
            onFocus={() => onFocus(self)}
            onBlur={() => onFocus(undefined)}
            onClick={() => onOpen(self)}
          >
            {label}
          </button>
        </li>
      ))}
    </ul>
  );
}
