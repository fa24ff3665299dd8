/** The sentence of the current step, and the playback controls. */

import type { JSX } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';

import { shortcutOf } from '../../page/draw/shortcut.ts';
import { UserText } from '../../page/draw/user-text.tsx';
import { STEP } from '../model/moves.ts';
import type { RunProps } from './use-run.ts';

const SPEEDS = [0.5, 1, 2, 4, 8];
const STEP_MS = 2_000;
/** The first step of a chapter stays longer, because the guide has a new text. */
const CHAPTER_MS = 6_000;

export function Player(props: RunProps): JSX.Element {
  const { run, at, frame, play, seek, select } = props;
  const [isPlaying, setPlaying] = useState(false);
  const [speed, setSpeed] = useState(1);
  const isOver = at === run.moves.length && frame.isIdle;
  const advance = () => {
    if (!isOver) play(STEP);
  };
  const next = () => {
    setPlaying(false);
    advance();
  };
  const goTo = (to: number) => {
    setPlaying(false);
    seek(to);
  };
  const back = () => goTo(at - 1);
  const toggle = () => {
    if (!isPlaying) advance();
    setPlaying(!isPlaying);
  };
  usePlayback(props, isPlaying ? speed : 0, isOver, () => setPlaying(false));
  useKeys({ ArrowLeft: back, ArrowRight: next, p: toggle, Escape: () => select(undefined) });
  return (
    <section class="card player" aria-label="Time">
      <p role="status">
        <UserText text={frame.sentence} />
      </p>
      <div class="buttons">
        <button aria-disabled={at === 0} onClick={back}>
          ← Back
        </button>
        <button class="primary" aria-disabled={isOver} onClick={next}>
          Next →
        </button>
        <button aria-disabled={isOver} onClick={toggle}>
          {isPlaying ? 'Pause' : 'Play'}
        </button>
        <select
          aria-label="Speed"
          value={speed}
          onChange={(event) => setSpeed(Number(event.currentTarget.value))}
        >
          {SPEEDS.map((each) => (
            <option key={each} value={each}>{`${each}×`}</option>
          ))}
        </select>
        <input
          type="range"
          aria-label="Step"
          max={run.moves.length}
          value={at}
          onInput={(event) => goTo(event.currentTarget.valueAsNumber)}
        />
        <small>{`Step ${at} of ${run.moves.length}`}</small>
      </div>
    </section>
  );
}

/** Takes the next step after a delay, unless `speed` is 0. */
function usePlayback(
  { run, at, frame, problem, selection, play }: RunProps,
  speed: number,
  isOver: boolean,
  pause: () => void,
): void {
  // A message would be gone before its details were read.
  useLayoutEffect(() => {
    if (selection !== undefined) pause();
  }, [selection]);
  useLayoutEffect(() => {
    if (speed === 0) return undefined;
    const newPart = frame.part === run.frames[at - 1]?.part ? undefined : frame.part;
    if (isOver || newPart === 'outcome' || problem !== undefined) {
      pause();
      return undefined;
    }
    const delayMs = typeof newPart === 'number' ? CHAPTER_MS : STEP_MS;
    const timer = setTimeout(() => play(STEP), delayMs / speed);
    return () => clearTimeout(timer);
  }, [frame, problem, speed]);
}

function useKeys(handlers: Readonly<Record<string, () => void>>): void {
  useLayoutEffect(() => {
    const handle = (event: KeyboardEvent) => {
      const { key, target, altKey, ctrlKey, metaKey } = event;
      const handler = handlers[shortcutOf(event)];
      const isTyping = target instanceof HTMLInputElement && target.type === 'text';
      if (handler === undefined || isTyping || altKey || ctrlKey || metaKey) return;
      // A menu or the slider would otherwise take a step of its own.
      if (key.startsWith('Arrow')) {
        event.preventDefault();
        if (target instanceof HTMLSelectElement) suspend(target);
      }
      handler();
    };
    addEventListener('keydown', handle);
    return () => removeEventListener('keydown', handle);
  });
}

/** Keeps the current key from a menu even in a browser that ignores `preventDefault` there. */
function suspend(menu: HTMLSelectElement): void {
  menu.blur();
  menu.disabled = true;
  setTimeout(() => (menu.disabled = false));
}
