/** The dialog that lists the keyboard shortcuts. */

import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';

const KEYS: readonly (readonly [keys: string, meaning: string])[] = [
  ['Tab', 'enters the list of nodes and links'],
  ['← →', 'the node or link before, the next one'],
  ['Enter', 'to the buttons of what is chosen'],
  ['x', 'crash the node'],
  ['r', 'recover or resume it'],
  ['p', 'pause it'],
  ['i', 'isolate it: cut all its links'],
  ['l', 'let it lead'],
  ['c', 'cut the link'],
  ['h', 'heal all links'],
  [', .', 'a second back, a second on'],
  ['Esc', 'back to now'],
  ['?', 'this list'],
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
    <dialog ref={dialog} aria-labelledby="keys" onClose={onClose}>
      <h2 id="keys">Keys</h2>
      <dl>
        {KEYS.map(([keys, meaning]) => (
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
