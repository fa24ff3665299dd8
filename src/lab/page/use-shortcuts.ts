/** Handles the shortcuts that help.tsx lists, except Tab, Enter and the arrows (item-list.tsx). */

import { useEffect, useRef } from 'preact/hooks';

import { shortcutOf } from './draw/shortcut.ts';
import { actionsOn, healing } from './state/commands.ts';
import type { ClusterOverview } from './state/api-types.ts';
import type { Selection } from './state/selection.ts';

export interface ShortcutsProps {
  readonly overview: ClusterOverview;
  readonly selected: Selection | undefined;
  readonly canAct: boolean;
  readonly onAct: (words: readonly string[]) => void;
  /** The time of the cluster state that is shown, which may be in the past. */
  readonly atMs: number;
  readonly seek: (atMs: number | undefined) => void;
  readonly onHelp: () => void;
}

export function useShortcuts(props: ShortcutsProps): void {
  const latest = useRef(props);
  latest.current = props;
  useEffect(() => {
    const onKey = (event: KeyboardEvent) => {
      const isShortcut = event.ctrlKey || event.metaKey || event.altKey || event.repeat;
      if (!isShortcut && !isTyping(event.target)) press(shortcutOf(event), latest.current);
    };
    document.addEventListener('keydown', onKey);
    return () => document.removeEventListener('keydown', onKey);
  }, []);
}

function press(key: string, props: ShortcutsProps): void {
  const { overview, selected, canAct, onAct, atMs, seek, onHelp } = props;
  switch (key) {
    case ',': {
      seek(atMs - 1_000);
      return;
    }
    case '.': {
      seek(atMs + 1_000);
      return;
    }
    case 'Escape': {
      seek(undefined);
      return;
    }
    case '?': {
      onHelp();
      return;
    }
    default: {
      const actions = [...(selected ? actionsOn(overview, selected) : []), healing(overview)];
      const action = actions.find((candidate) => candidate.key === key && candidate.words);
      if (canAct && action?.words !== undefined) onAct(action.words);
    }
  }
}

/** Shortcuts are disabled in dialogs and in form fields, except for the timeline's slider. */
function isTyping(target: EventTarget | null): boolean {
  if (!(target instanceof Element)) return false;
  if (target.closest('dialog, select, textarea') !== null) return true;
  return target instanceof HTMLInputElement && target.type !== 'range';
}
