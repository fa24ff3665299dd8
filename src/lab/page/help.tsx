/** The dialog that lists the keyboard shortcuts. */

import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';

const SHORTCUTS: readonly (readonly [keys: string, meaning: string])[] = [
  ['Tab', 'Focus the nodes and links'],
  ['← →', 'Select the previous or next node or link'],
  ['Enter', 'Go to the buttons for the selection'],
  ['x', 'Crash the selected node'],
  ['r', 'Recover or resume the node'],
  ['p', 'Pause the node'],
  ['i', 'Isolate the node by cutting all its links'],
  ['l', 'Make the node the leader'],
  ['d s', "Slow down or stall the node's disk, or heal it"],
  ['c', 'Cut the selected link'],
  ['h', 'Heal all links and disks'],
  [', .', 'Go one second back or forward in time'],
  ['Esc', 'Return to the live view'],
  ['?', 'Show this list'],
];

export interface HelpProps {
  readonly isOpen: boolean;
  readonly onClose: () => void;
}

export function Help({ isOpen, onClose }: HelpProps): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => {
    if (isOpen) dialog.current?.showModal();
    else dialog.current?.close();
  }, [isOpen]);
  return (
    <dialog ref={dialog} aria-labelledby="shortcuts" onClose={onClose}>
      <h2 id="shortcuts">Keyboard shortcuts</h2>
      <dl>
        {SHORTCUTS.map(([keys, meaning]) => (
          <div key={keys}>
            <dt>
              <kbd>{keys}</kbd>
            </dt>
            <dd>{meaning}</dd>
          </div>
        ))}
      </dl>
      <button type="button" class="primary" onClick={onClose}>
        Close
      </button>
    </dialog>
  );
}
