/** An action moves, replaces or removes controls, which must not mislead the pointer or lose the focus. */

import { useLayoutEffect } from 'preact/hooks';

/**
 * The second click of a double click would hit whatever the first one has put there. The player's
 * buttons stay in place, and are meant to be clicked quickly.
 */
export function ignoreSecondClick(event: MouseEvent): void {
  if (event.detail < 2 || (event.target as Element).closest('.player') !== null) return;
  event.preventDefault();
  event.stopPropagation();
}

/** If a render removes the focused control, the nearest remaining ancestor with a `tabindex` gets the focus. */
export function useKeptFocus(): void {
  const path: HTMLElement[] = [];
  for (let at = document.activeElement; at !== null; at = at.parentElement)
    if (path.length === 0 || at.hasAttribute('tabindex')) path.push(at as HTMLElement);
  useLayoutEffect(() => {
    if (path[0]?.isConnected === false && document.activeElement === document.body)
      path.find(({ isConnected }) => isConnected)?.focus({ preventScroll: true });
  });
}
