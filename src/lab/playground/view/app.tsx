import type { JSX } from 'preact';

import { UserText } from '../../page/draw/user-text.tsx';
import { SCENES } from '../model/scenes.ts';
import { countText } from '../model/wording.ts';
import { Details } from './details.tsx';
import { Glossary } from './glossary.tsx';
import { Guide } from './guide.tsx';
import { Messages } from './messages.tsx';
import { Network } from './network.tsx';
import { Player } from './player.tsx';
import { PutForm } from './put-form.tsx';
import { Logs, Servers } from './servers.tsx';
import { ignoreSecondClick, useKeptFocus } from './steady-controls.ts';
import { useRun } from './use-run.ts';

export function App(): JSX.Element {
  const props = useRun();
  useKeptFocus();
  const { scene } = props.run;
  const { violation, decided } = props.frame;
  const problem = props.problem ?? violation;
  return (
    <>
      <header>
        <h1>OmniPaxos playground</h1>
        <select
          aria-label="Scene"
          value={scene.id}
          onChange={({ currentTarget }) => props.openScene(currentTarget.value)}
        >
          {SCENES.map(({ id, title, chapters }, index) => (
            <option key={id} value={id}>
              {chapters.length > 0 ? `Scene ${index + 1}: ${title}` : title}
            </option>
          ))}
        </select>
        <span class={`pill ${violation === undefined ? 'serving' : 'unavailable'}`}>
          {violation === undefined
            ? `✓ Agreement holds: ${countText(decided.length)} decided`
            : '✕ Agreement is broken'}
        </span>
        <button onClick={() => document.querySelector('footer')?.scrollIntoView()}>Glossary</button>
      </header>
      {problem !== undefined && (
        <p role="alert">
          <UserText text={problem} />
        </p>
      )}
      <main onClickCapture={ignoreSecondClick}>
        <Guide {...props} />
        <Player key={scene.id} {...props} />
        <section class="card stage" aria-label="Network">
          <Network {...props} />
          <Logs {...props} />
          <PutForm key={scene.id} {...props} />
        </section>
        <Details {...props} />
        <Servers {...props} />
        <Messages {...props} />
      </main>
      <Glossary />
    </>
  );
}
