/** The scene's text for the current step, and buttons that jump to its chapters. */

import type { JSX } from 'preact';

import type { Frame } from '../model/run.ts';
import { FREE_PLAY, SCENES, type Scene } from '../model/scenes.ts';
import type { RunProps } from './use-run.ts';

const TUTORIAL = 'docs/start/tutorial.md';

export function Guide({ run, frame, seek, openScene }: RunProps): JSX.Element {
  const { scene, frames } = run;
  const { title, text } = passageOf(scene, frame.part);
  const isTakenOver = frames.at(-1)?.part === 'free';
  const parts = isTakenOver ? [] : [...new Set(frames.map(({ part }) => part))].slice(1);
  const next = SCENES[SCENES.indexOf(scene) + 1];
  const isLast = frame.part === 'outcome' && next?.chapters.length === 0;
  return (
    <section class="card guide" aria-label="Guide">
      <h2>{title}</h2>
      <div class="buttons">
        {parts.map((part) => (
          <button
            key={part}
            class="chapter"
            title={passageOf(scene, part).title}
            aria-current={part === frame.part && 'step'}
            onClick={() => seek(frames.findIndex((each) => each.part === part))}
          >
            {typeof part === 'number' ? part + 1 : 'End'}
          </button>
        ))}
        {isTakenOver && <button onClick={() => openScene(scene.id)}>Restart the scene</button>}
        {frame.part === 'outcome' && next !== undefined && (
          <button class="primary" onClick={() => openScene(next.id)}>
            {isLast ? 'Free play' : 'Next scene'}
          </button>
        )}
      </div>
      <p aria-live="polite">
        {text}
        {isLast && <Tutorial />}
      </p>
    </section>
  );
}

function Tutorial(): JSX.Element {
  // Only the package's own page has the manual beside it. A saved copy would have a dead link.
  const isInPackage = location.pathname.endsWith('/dist/playground.html');
  return (
    <b>
      {' '}
      Next, build such a store yourself with omnikv’s tutorial:{' '}
      {isInPackage ? <a href={`../${TUTORIAL}`}>{TUTORIAL}</a> : TUTORIAL}.
    </b>
  );
}

function passageOf(scene: Scene, part: Frame['part']): { title: string; text: string | undefined } {
  if (part === 'intro') return { title: scene.title, text: scene.intro };
  if (part === 'outcome') return { title: 'What happened', text: scene.outcome };
  if (part === 'free') return { title: 'You are in control', text: FREE_PLAY };
  return scene.chapters[part]!;
}
