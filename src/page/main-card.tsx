/** The largest card of the page. It shows either the cluster's graph or the key browser. */

import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import { NoticeLine } from './draw/notice-line.js';
import { KeyBrowser } from './keys/key-browser.js';
import type { Server } from './state/server.js';
import { Stage, type StageProps } from './stage.js';

export interface MainCardProps extends StageProps {
  readonly server: Server;
  readonly isLive: boolean;
}

const VIEWS = ['Cluster', 'Keys and locks'] as const;

export function MainCard({ server, isLive, ...stage }: MainCardProps): JSX.Element {
  const [view, setView] = useState<(typeof VIEWS)[number]>('Cluster');
  return (
    <section class="card stage" aria-label={view}>
      <nav aria-label="View">
        {VIEWS.map((name) => (
          <button
            key={name}
            type="button"
            aria-pressed={name === view}
            onClick={() => setView(name)}
          >
            {name}
          </button>
        ))}
      </nav>
      {view === 'Cluster' ? (
        <Stage {...stage} />
      ) : (
        <KeyBrowser server={server} isLive={isLive}>
          {stage.notice !== undefined && (
            <div class="bar">
              <NoticeLine notice={stage.notice} />
            </div>
          )}
        </KeyBrowser>
      )}
    </section>
  );
}
