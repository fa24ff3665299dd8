import type { ComponentChildren, JSX } from 'preact';

import { asSentence } from './format.ts';
import type { PageHealth } from './health.ts';

export interface HeaderProps {
  readonly directory: string;
  readonly health: PageHealth;
  readonly sentence: string;
  readonly children?: ComponentChildren;
}

const PILLS: Readonly<Record<PageHealth, { readonly text: string; readonly sign: string }>> = {
  serving: { text: 'serving', sign: 'M 6 1a5 5 0 1 0 0 10A5 5 0 0 0 6 1Z' },
  degraded: { text: 'degraded', sign: 'M 6 .5 11.5 6 6 11.5.5 6Z' },
  changing: { text: 'electing a leader', sign: 'M 1 2l5 4-5 4ZM 6 2l5 4-5 4Z' },
  unavailable: { text: 'writes unavailable', sign: 'M 6 1l5.5 10H.5Z' },
  stopped: { text: 'stopped', sign: 'M 2 2h8v8H2Z' },
  connecting: { text: 'connecting', sign: 'M 1 5h10v2H1Z' },
  away: { text: 'disconnected', sign: 'M 1 5h10v2H1Z' },
};

export function Header({ directory, health, sentence, children }: HeaderProps): JSX.Element {
  const { text, sign } = PILLS[health];
  return (
    <header>
      <h1>omnikv</h1>
      <span class="directory" title={directory}>
        <bdi>{directory}</bdi>
      </span>
      <span class={`pill ${health}`}>
        <svg viewBox="0 0 12 12" aria-hidden="true">
          <path d={sign} />
        </svg>
        {text}
      </span>
      <p class="sentence">{asSentence(sentence)}</p>
      {children}
    </header>
  );
}
