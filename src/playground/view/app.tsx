import type { JSX } from 'preact';

import { UserText } from '../../page/draw/user-text.js';
import { SCENES } from '../model/scenes.js';
import { countText } from '../model/wording.js';
import { Details } from './details.js';
import { Glossary } from './glossary.js';
import { Guide } from './guide.js';
import { Messages } from './messages.js';
import { Network } from './network.js';
import { Player } from './player.js';
import { PutForm } from './put-form.js';
import { Logs, Servers } from './servers.js';
import { ignoreSecondClick, useKeptFocus } from './steady-controls.js';
import { useRun } from './use-run.js';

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
